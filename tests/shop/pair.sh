# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# For scenarios with k3s on a pair of the machines "first" and "second": conditions, and a client that keeps writing.

other() { if [ "$1" = first ]; then echo second; else echo first; fi; }
leads() { on "$1" kedge pair status --output json | holds '.role | startswith("leads")'; }
leader() { if leads first >/dev/null; then echo first; else echo second; fi; }
both_in_sync() { pair_in_sync first && pair_in_sync second; }
k3s_invocations() { invocation first k3s && invocation second k3s; }
site_in_sync() { hub_in_sync "$(leader)"; }

# pair_with_witness [ARGUMENT...] : the machines "witness", "first" and "second", set up with these arguments and k3s.
pair_with_witness() {
	machine witness 10.0.0.9 && machine first 10.0.0.1 && machine second 10.0.0.2 &&
		on witness sh -ec 'systemctl disable --now kedge.socket kedge.service; systemctl enable --now kedge-witness' &&
		retry 60 on witness curl --fail http://127.0.0.1:2394/health || return
	on witness cat /var/lib/kedge-witness/token | append first /root/witness-token
	on first kedge setup k3s "$@" --virtual-ip "$VIRTUAL_IP" --witness 10.0.0.9:2393 --witness-token-file witness-token \
		--output json | jq -ern input.token >"$work/token" && on second kedge setup k3s - <"$work/token" &&
		start_k3s first && retry 300 shows true kube first --namespace kube-system get pods --output 'jsonpath={..ready}' &&
		start_k3s second && retry 300 node_ready second
}

# api ADDRESS PATH [CURL-OPTION...] : a request from the router to a Kubernetes API server. Call start_client first.
api() {
	router curl --fail --silent --show-error --noproxy '*' --max-time 20 --cacert "$work/server-ca.crt" \
		--cert "$work/client-admin.crt" --key "$work/client-admin.key" "https://$1:6443$2" "${@:3}"
}

has_virtual_ip() { shows "$VIRTUAL_IP" on "$1" ip address show to "$VIRTUAL_IP"; }
nodes_untainted() { api "$VIRTUAL_IP" /api/v1/nodes | holds 'all(.items[]; .spec.taints == null)'; }
lease_holders() {
	api "$VIRTUAL_IP" /apis/coordination.k8s.io/v1/namespaces/kube-system/leases |
		jq -ern '[input.items[].spec.holderIdentity | select(startswith("apiserver") | not) | split("_")[0]] | unique[]'
}

# write_once ADDRESS : creates a ConfigMap, and records its name and the time if the API server acknowledges it.
write_once() {
	local name
	name=write-$(date +%s%N)
	api "$1" /api/v1/namespaces/default/configmaps --connect-timeout 1 --max-time 3 --output /dev/null \
		--json "{\"metadata\": {\"name\": \"$name\"}}" && echo "$name $(now_ms)" >>"$work/acknowledged"
}

start_client() {
	on first tar -C /var/lib/rancher/k3s/server/tls -c server-ca.crt client-admin.{crt,key} | tar -x -C "$work"
	start_writing
}

# Writes at the virtual IP twice a second, until the scenario ends, and for at most two hours.
start_writing() {
	local scenario=$BASHPID deadline=$((SECONDS + 7200))
	: >"$work/acknowledged"
	retry 60 write_once "$VIRTUAL_IP" || return
	while alive "$scenario" && [ $SECONDS -lt $deadline ]; do
		write_once "$VIRTUAL_IP"
		sleep 0.5
	done >/dev/null 2>&1 &
}

# write_gaps COUNT : describes the writes that followed that many earlier ones.
write_gaps() {
	tail -n "+$1" "$work/acknowledged" | awk 'NR > 1 && $2 - last > gap { gap = $2 - last } { last = $2 }
		END { printf "%d writes were acknowledged, and the longest gap between two was %.1f s\n", NR - 1, gap / 1000 }'
}

has_all_writes() { # NAME
	cut -d ' ' -f 1 "$work/acknowledged" | sort >"$work/expected"
	api "$(address_of "$1")" '/api/v1/namespaces/default/configmaps?pretty=false' --max-time 120 |
		jq -r '.items[].metadata.name' | sort >"$work/found"
	[ -s "$work/expected" ] && prints_nothing comm -23 "$work/expected" "$work/found"
}
