# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Three members of one etcd, each a process that can be killed and started again. Sourced, after tests/lib/lib.sh, by
# who has set `work` and `etcd_bin`.
# shellcheck disable=SC2154 # bare, work, etcd_bin: from there

members_ports=()
members_flags=()

member_start() {
	local i=$1 cluster="" j
	for j in 0 1 2; do cluster="$cluster${cluster:+,}m$j=http://127.0.0.1:${members_ports[$((2 * j + 1))]}"; done
	"${bare[@]}" "$etcd_bin/etcd" --name "m$i" --data-dir "$work/m$i" --log-level warn \
		--listen-client-urls "http://127.0.0.1:${members_ports[$((2 * i))]}" \
		--advertise-client-urls "http://127.0.0.1:${members_ports[$((2 * i))]}" \
		--listen-peer-urls "http://127.0.0.1:${members_ports[$((2 * i + 1))]}" \
		--initial-advertise-peer-urls "http://127.0.0.1:${members_ports[$((2 * i + 1))]}" \
		--initial-cluster "$cluster" --initial-cluster-token "$$" "${members_flags[@]}" \
		--heartbeat-interval 100 --election-timeout 1000 >>"$work/m$i.log" 2>&1 &
	echo $! >"$work/m$i.pid"
	disown # so that the shell does not tell of its end
}

members_start() {
	local i
	for i in 0 1 2 3 4 5; do members_ports+=("$(free_port)"); done
	for i in 0 1 2; do member_start "$i"; done
	until_true 30 "$etcd_bin/etcdctl" --endpoints "$(members_endpoints)" endpoint health || die "no etcd of three members"
}

members_endpoints() {
	printf '127.0.0.1:%s,127.0.0.1:%s,127.0.0.1:%s\n' "${members_ports[0]}" "${members_ports[2]}" "${members_ports[4]}"
}

members_stop() {
	local i
	for i in 0 1 2; do end_process "$work/m$i.pid" KILL; done
}
