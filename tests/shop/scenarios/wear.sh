# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# How much the datastore of an idle k3s node writes to its disk. SETUPS selects among the functions set_up_* below,
# which run side by side. MINUTES is the length of the measurement. Every cluster on kedge is a site of one hub.

export DATA_DISK=1
# kube-apiserver compacts every five minutes, and its second compaction removes the history of the start.
SETTLE_MINUTES=${SETTLE_MINUTES:-10}
nodes=()

add_node() { nodes+=("$1") && machine "$1" "10.0.0.$((20 + ${#nodes[@]}))"; }
without_kedge() { add_node "$1" && on "$1" systemctl disable --now kedge.socket kedge.service; }
site() { add_node "$1" && site_token add "$1" | on "$1" kedge setup k3s - "${@:2}"; } # NAME OPTION...
pair() { # NAME VIRTUAL-IP OPTION...
	site "$1-1" --virtual-ip "${@:2}" && start_k3s "$1-1" && add_node "$1-2" &&
		on "$1-1" kedge setup k3s --output json | jq -ern input.token | on "$1-2" kedge setup k3s - && start_k3s "$1-2"
}

set_up_sqlite() { without_kedge sqlite && start_k3s sqlite; }
set_up_etcd() { without_kedge etcd && append etcd /etc/rancher/k3s/config.yaml <<<'cluster-init: true' && start_k3s etcd; }
set_up_durable() { site durable && start_k3s durable; }
set_up_flash() { site flash --flash && start_k3s flash; }
set_up_pair() { pair pair 10.0.0.11; }
set_up_flashpair() { pair flashpair 10.0.0.12 --flash; }
# This is k3s with only its datastore settings changed, as someone configures it by hand.
set_up_elections() {
	site elections && on elections sed -i '/leader-elect\|CATTLE_ELECTION/d' \
		/etc/rancher/k3s/config.yaml.d/50-kedge.yaml /etc/systemd/system/k3s.service.d/50-kedge.conf && start_k3s elections
}

# A new WAL is first filled with zeros, which would double its writes for some hours. 10 MB bring it to its full size.
fill_wal() {
	for _ in {1..10}; do
		printf '{"key": "AQ==", "value": "%s"}' "$(head -c 1M /dev/zero | base64 -w0)" |
			on "$1" curl -fsS --unix-socket /run/kedge/kedge.sock http://localhost/v3/kv/put -d @- || return
	done
}

measure() {
	local name disks=()
	for name in "${nodes[@]}"; do disks+=("$name=/proc/$(cat "$work/machines/$name/pid")/root/mnt"); done
	"$root/tests/lib/disk_writes.py" "${MINUTES:-15}" "${disks[@]}" >"$work/wear"
}
megabytes() { awk -v name="$1" '$1 == name { print $2 }' "$work/wear"; }
writes_less() { [ "$(megabytes "$1")" -gt 0 ] && [ "$(megabytes "$1")" -lt "$(megabytes "$2")" ]; }
k3s_invocations() { local name && for name in "${nodes[@]}"; do invocation "$name" k3s || return; done; }

verify "a hub starts" start_hub || return
for setup in ${SETUPS:-sqlite etcd elections durable flash pair flashpair}; do
	verify "the cluster $setup starts" "set_up_$setup" || return
done
for node in "${nodes[@]}"; do
	[[ $node =~ ^(sqlite|etcd|.*-2)$ ]] || verify "the WAL of $node has its full size" fill_wal "$node"
done
sleep $((SETTLE_MINUTES * 60))
started=$(k3s_invocations)
verify "the disks are measured" measure || return
verify "no k3s restarted during the measurement" prints "$started" k3s_invocations
for node in "${nodes[@]}"; do
	say "$node: $(megabytes "$node") MB per day"
	verify "the node $node is ready" node_ready "$node"
	if [[ $node == flash* && -n $(megabytes sqlite) ]]; then
		verify "it writes less than the SQLite of k3s" writes_less "$node" sqlite
	fi
done
