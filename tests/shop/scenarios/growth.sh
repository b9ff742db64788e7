# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# A shop grows while it runs: a single machine with --flash gets a second machine, and the pair then joins a hub.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"

elections() { kube first --namespace kube-system get leases --selector '!apiserver.kubernetes.io/identity' "$@"; }
election_names() { elections --output 'jsonpath={.items[*].metadata.name}'; }
refused() { ends_with 1 "$1" on first kedge "${@:2}"; } # TEXT ARGUMENT...
PAIR_CREATE=(pair create --address 10.0.0.1:2392 --witness none)
invite() { token=$(on first kedge setup k3s --virtual-ip "$VIRTUAL_IP" --output json | jq -ern input.token); }
join_hub() { site_token add berlin | on "$1" kedge setup k3s -; }
both_restarted() { prints_other "$1" invocation first kedge && prints_other "$2" invocation second kedge; }

single_machine() {
	verify "the first machine boots" machine first 10.0.0.1 || return
	verify "it is set up for flash storage" on first kedge setup k3s --flash || return
	verify "k3s starts" start_k3s first || return
	await "an application is deployed" deploy_web first web 1 30080
	await "it answers" serves 10.0.0.1:30080 || return
	verify "only the election of k3s itself is left" prints k3s election_names
	verify "pair create refuses" refused 'leader elections of k3s are off' "${PAIR_CREATE[@]}"
}

second_machine() {
	verify "setup asks for a restart of k3s" refused 'systemctl restart k3s' setup k3s --virtual-ip "$VIRTUAL_IP"
	verify "pair create still refuses" refused 'systemctl restart k3s' "${PAIR_CREATE[@]}"
	verify "k3s restarts" on first timeout 600 systemctl restart k3s
	await "all elections run" prints 'k3s k3s-cloud-controller-manager kube-controller-manager kube-scheduler' election_names
	verify "setup creates the pair" invite || return
	verify "the second machine boots" machine second 10.0.0.2 || return
	verify "it joins the pair" on second kedge setup k3s - <<<"$token" || return
	verify "its k3s starts" start_k3s second || return
	await "the application answers there" serves 10.0.0.2:30080
}

hub() {
	local k3s servers name
	verify "a client writes at the virtual IP" start_client || return
	verify "a hub starts" start_hub || return
	k3s=$(k3s_invocations) servers=("$(invocation first kedge)" "$(invocation second kedge)")
	verify "the pair joins the hub" join_hub first || return
	await "both members restart" both_restarted "${servers[@]}"
	await "the pair is in sync" both_in_sync
	await "the site is in sync" site_in_sync
	sleep 45 # longer than k3s runs without its leader leases
	verify "k3s did not restart" prints "$k3s" k3s_invocations
	for name in first second; do verify "$name has all acknowledged writes" has_all_writes $name; done
	await "the application answers at the virtual IP" serves "$VIRTUAL_IP:30080"
}

single_machine && second_machine && hub
