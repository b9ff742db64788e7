# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# What scenarios are written with. Set `work` to the directory of a run, and then source this file.
# shellcheck disable=SC2154,SC2016 # the caller sets work; single quotes are for other shells

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../lib/checks.sh"
# shellcheck source=tests/shop/machines.sh
. "$here/machines.sh"
# shellcheck source=tests/shop/network.sh
. "$here/network.sh"
# shellcheck source=tests/shop/registry.sh
. "$here/registry.sh"
# shellcheck source=tests/shop/local_path.sh
. "$here/local_path.sh"
# shellcheck source=tests/shop/hub_view.sh
. "$here/hub_view.sh"

HUB_ADDRESS=hub.example.com:2390
# shellcheck disable=SC2034 # for the scenarios
VIRTUAL_IP=10.0.0.10

# --- checks ---

# retry SECONDS COMMAND... : like `within`, but with longer pauses, because kubectl is expensive.
retry() {
	local deadline=$((SECONDS + $1))
	while [ $SECONDS -lt $deadline ]; do
		"${@:2}" >/dev/null 2>&1 && return
		sleep 2
	done
	"${@:2}"
}

# verify DESCRIPTION COMMAND... : a check with one attempt. It reports its time, and returns whether it passed.
verify() {
	local before=$failed start=$SECONDS
	once "$@"
	[ "$failed" = "$before" ] && say "ok: $1 ($((SECONDS - start)) s)"
}
await() { verify "$1" retry "${PATIENCE_S:-300}" "${@:2}"; } # DESCRIPTION COMMAND... : retries

# --- machines ---

# machine NAME ADDRESS [HOSTNAME] : a running machine on which the package is installed.
machine() {
	create "$@" && boot "$1" && on "$1" sh -c 'DEBIAN_FRONTEND=noninteractive dpkg --install /root/kedge_*.deb' &&
		retry 60 on "$1" kedge status
}
append() { on "$1" sh -c 'mkdir -p "${0%/*}" && cat >>"$0"' "$2"; } # NAME FILE, from standard input
invocation() { on "$1" systemctl show --property InvocationID --value "$2" | grep .; } # NAME UNIT: new at each start
# k3s does not fsync its key files, and never starts again if a power cut right after its first start empties them.
flush() { on "$1" sync --file-system /srv; }

# --- kedge ---

install_kube() { on "$1" ln -sf /opt/bin/kube/kube-apiserver /opt/bin/kube/kubectl /usr/local/bin/; }

# The machine "hub" as a hub, without the fleet API server.
start_hub() {
	machine hub 198.51.100.2 && install_kube hub &&
		echo 'sync-listen: 0.0.0.0:2390' | append hub /etc/kedge/kedge.yaml && on hub systemctl restart kedge
}
# A fleet API server that starts before the first site cannot detect the version of k3s, and would block an older site.
start_fleet() {
	machine hub 198.51.100.2 && install_kube hub || return
	"$work/k3s/k3s" --version | sed -nE 's/^k3s version v(1\.[0-9]+).*/FLEET_FLAGS=--emulated-version=\1/p' |
		append hub /etc/kedge/fleet.env && on hub kedge setup hub --address $HUB_ADDRESS
}
site_token() { on hub kedge site "$@" --address $HUB_ADDRESS --output json | jq -ern input.token; } # add|replace SITE
shows() { "${@:2}" | awk -v pattern="$1" '{ print } $0 ~ pattern { found = 1 } END { exit !found }'; } # PATTERN COMMAND...
hub_in_sync() { shows '^ *hub +in sync' on "$1" kedge status; }
pair_in_sync() { shows '^replication: +in sync' on "$1" kedge pair status; }
start_twin() { # SITE PORT
	echo "TWIN_ADDRESS=hub.example.com:$2" | append hub "/etc/kedge/twin-$1.env" && on hub systemctl start "kedge-twin@$1"
}

# --- Kubernetes ---

add_airgap_archive() { on "$1" install -D -m 644 -t /var/lib/rancher/k3s/agent/images /opt/images/airgap.tar; }
start_k3s() { add_airgap_archive "$1" && on "$1" install-k3s "${@:2}"; } # NAME [ARGUMENT...]
start_agent() { # NAME SERVER [ARGUMENT...]
	add_airgap_archive "$1" && on "$1" "K3S_URL=https://$VIRTUAL_IP:6443" \
		"K3S_TOKEN=$(on "$2" cat /var/lib/rancher/k3s/server/token)" install-k3s "${@:3}"
}
kube() { on "$1" kubectl --request-timeout=20s "${@:2}"; }                    # NAME ARGUMENT...
twin() { kube hub --kubeconfig "/var/lib/kedge/twins/$1/admin.conf" "${@:2}"; } # SITE ARGUMENT...
fleet() { kube hub --kubeconfig /var/lib/kedge/fleet/admin.conf "$@"; }
node_ready() { kube "$1" wait --for=condition=Ready "node/${2:-$1}" --timeout=10s; } # NAME [NODE]
serves() { router curl --fail --silent --show-error --noproxy '*' --max-time 2 "http://$1"; } # ADDRESS:PORT

# web NAME REPLICAS NODE-PORT : prints a Deployment whose Pods serve their own name, and its Service.
web() {
	cat <<-EOT
		apiVersion: apps/v1
		kind: Deployment
		metadata: {name: $1}
		spec:
		  replicas: $2
		  selector: {matchLabels: {app: $1}}
		  template:
		    metadata: {labels: {app: $1}}
		    spec:
		      containers:
		      - name: web
		        image: ${IMAGE:-kedge.invalid/box:1}
		        readinessProbe: {httpGet: {port: 80}, periodSeconds: 2, timeoutSeconds: 10}
		---
		apiVersion: v1
		kind: Service
		metadata: {name: $1}
		spec: {type: NodePort, selector: {app: $1}, ports: [{port: 80, nodePort: $3}]}
	EOT
}
deploy_web() { web "${@:2}" | kube "$1" apply --validate=false -f -; } # MACHINE NAME REPLICAS NODE-PORT

# --- development ---

# refresh NAME : gives a running machine the checkout's program and units. It restarts nothing.
refresh() {
	on "$1" install /dev/stdin /usr/bin/kedge <"$root/build/kedge" &&
		(cd "$root/deploy/systemd" && tar -c ./*.{path,service,socket,target,timer}) | on "$1" tar -x -C /lib/systemd/system &&
		on "$1" systemctl daemon-reload
}
end_run() { destroy_machines && rm -rf --one-file-system "$work"; }
