# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The shop of the tutorial under faults, while a client writes. Prints how long the Pods of a dead machine need to
# answer again. ROUNDS sets how often each machine loses its power.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
APPLICATION=$VIRTUAL_IP:30080
# Longer than a silent node keeps its Pods, and than k3s runs without its leader leases.
OBSERVE_S=45

pods() { api "$VIRTUAL_IP" '/api/v1/namespaces/shop/pods?labelSelector=app=web' | jq -ern "input.items[] | $1"; } # FILTER
pod_states() { pods '[.metadata.name, .metadata.deletionTimestamp, .status.containerStatuses[].restartCount] | @tsv'; }
pod_nodes() { pods 'select(.status.containerStatuses[0].ready) | .spec.nodeName' | sort | xargs; }
scale() { fleet --namespace shop scale deployment/web --replicas "$1"; }
is_whole() {
	both_in_sync && on first systemctl is-active k3s && on second systemctl is-active k3s && write_once 10.0.0.1 &&
		write_once 10.0.0.2 && nodes_untainted && serves 10.0.0.1:30080 && serves 10.0.0.2:30080
}

# --- faults that must not disturb Kubernetes ---

restart_leader() { on "$(leader)" systemctl restart kedge; }
restart_follower() { on "$(other "$(leader)")" systemctl restart kedge; }
switch_over() { on "$(leader)" kedge pair switchover; }
# A killed leader could return before its peer takes over, so it is frozen until then.
fail_over() {
	local old status=0
	old=$(leader)
	on "$old" systemctl kill --signal STOP kedge && within 60 leads "$(other "$old")" || status=1
	on "$old" systemctl kill --signal KILL kedge && return $status
}

harmless_faults() {
	local fault pods k3s
	verify "the hub asks for a second Pod" scale 2
	await "each machine runs a Pod" prints 'first second' pod_nodes || return
	pods=$(pod_states) k3s=$(k3s_invocations)
	for fault in restart_leader restart_follower switch_over fail_over; do
		verify "${fault/_/ }" $fault
		await "the shop recovers" is_whole || return
		sleep $OBSERVE_S
		verify "no Pod was evicted or restarted" prints "$pods" pod_states
		verify "k3s did not restart" prints "$k3s" k3s_invocations || k3s=$(k3s_invocations)
	done
}

hub_outage() {
	local pods
	pods=$(pod_states)
	verify "the hub loses its power" cut_power hub || return
	await "the site notices" shows '^ *hub +disconnected' on "$(leader)" kedge status
	verify "the shop works without the hub" retry 20 is_whole
	verify "a switchover needs no hub" switch_over
	await "the shop recovers" is_whole
	verify "no Pod was evicted or restarted" prints "$pods" pod_states
	verify "the hub boots" boot hub || return
	await "the site is in sync again" site_in_sync
	await "the hub asks for one Pod" scale 1
	await "the site runs one Pod" prints pod pods '"pod"'
}

# --- power cuts ---

# Makes this machine the worst one to lose. Stopping k3s on the other one moves the leases and the virtual IP.
concentrate_on() {
	local peer
	peer=$(other "$1")
	if ! { prints "$1" lease_holders && prints "$1" pod_nodes && has_virtual_ip "$1"; }; then
		on "$peer" systemctl stop k3s && retry 300 prints "$1" lease_holders && retry 300 shows "$1" pod_nodes &&
			on "$peer" timeout 600 systemctl start k3s || return
	fi
	leads "$1" || switch_over || return
	retry 300 prints "$1" pods .spec.nodeName && retry 300 is_whole && retry 300 site_in_sync &&
		prints "$1" lease_holders && leads "$1" && has_virtual_ip "$1"
}

lose_machine() {
	local survivor k3s start api_ms
	survivor=$(other "$1")
	verify "$1 has the Pod, all leader leases, the virtual IP and the leader of the pair" concentrate_on "$1" || return
	k3s=$(invocation "$survivor" k3s) start=$(now_ms)
	verify "$1 loses its power" cut_power "$1" || return
	verify "the API accepts writes again" within 300 write_once "$VIRTUAL_IP" || return
	api_ms=$(($(now_ms) - start))
	# Kubernetes would need more than 300 s without the settings of `kedge setup k3s`.
	verify "the application answers again" within 280 serves "$APPLICATION" || return
	say "measured: the API returned after $api_ms ms, and the application after $(($(now_ms) - start)) ms"
	verify "the Pod of $1 was not deleted by force" shows "$1" pods .spec.nodeName
	verify "$survivor has all acknowledged writes" has_all_writes "$survivor"
	verify "$1 boots" boot "$1" || return
	await "the shop recovers" is_whole || return
	await "the old Pod is gone" prints "$survivor" pods .spec.nodeName
	verify "k3s on $survivor did not restart" prints "$k3s" invocation "$survivor" k3s
	verify "$1 has all acknowledged writes" has_all_writes "$1"
}

stock() { api "$VIRTUAL_IP" /api/v1/namespaces/shop/pods/stock-0 | jq -ern "input | $1"; } # FILTER
stock_node() { stock 'select(.status.phase == "Running" and .metadata.deletionTimestamp == null) | .spec.nodeName'; }
unreachable_machines() {
	{ on hub kedge doctor --site berlin --output json || true; } | jq -r '.machines[] | select(.unreachable) | .machine'
}
# The tutorial's shop limits its hub, so it holds each change of a Node.
taint_from_twin() { # NODE TAINT
	retry 120 twin berlin taint node "$@" && retry 60 shows "$1" on "$(leader)" kedge pending list &&
		on "$(leader)" kedge pending approve --all
}

lose_stateful_pod() {
	local node
	verify "the twin's API server starts" start_twin berlin 6444
	verify "the hub delivers a StatefulSet" fleet --namespace shop create --validate=false -f - <<-EOT
		{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: stock}, spec: {selector: {matchLabels: {app: stock}},
		 template: {metadata: {labels: {app: stock}}, spec: {containers: [{name: stock, image: "nginx:1.27"}]}}}}
	EOT
	await "its Pod runs" stock_node && node=$(stock_node) || return
	verify "$node loses its power" cut_power "$node" || return
	await "the hub calls the state of only that machine unknown" prints "$node" unreachable_machines
	verify "its doctor fails" ends_with 1 'off or cut off' on hub kedge doctor --site berlin
	verify "Kubernetes has not replaced the Pod" prints "$node" stock 'select(.metadata.deletionTimestamp) | .spec.nodeName'
	verify "the operator taints the Node" taint_from_twin "$node" node.kubernetes.io/out-of-service=:NoExecute
	await "the Pod moves" prints "$(other "$node")" stock_node
	verify "$node boots" boot "$node" || return
	await "the hub names the forgotten taint" shows 'taint out-of-service' on hub sh -c 'kedge doctor --site berlin; true'
	verify "the operator removes it" taint_from_twin "$node" node.kubernetes.io/out-of-service-
	await "the shop recovers" is_whole
}

lose_both() {
	local name
	verify "both machines lose their power" cut_power first second || return
	verify "the uplink is down too" uplink no-route
	for name in second first; do verify "$name boots" boot $name || return; done
	await "the shop recovers without the hub" is_whole || return
	for name in first second; do verify "$name has all acknowledged writes" has_all_writes $name; done
	verify "the uplink returns" uplink up
	await "the site is in sync again" site_in_sync
	for name in hub first second; do await "kedge on $name is healthy" on $name kedge status --check; done
}

# shellcheck source=tests/shop/scenarios/tutorial.sh
. "$here/scenarios/tutorial.sh" || return
verify "a client writes at the virtual IP" start_client || return
observe_application "$APPLICATION"
harmless_faults && hub_outage || return
for _ in $(seq "${ROUNDS:-1}"); do lose_machine first && lose_machine second || return; done
lose_stateful_pod || return
lose_both
say "measured: the client made $(wc -l <"$work/acknowledged") acknowledged writes"
