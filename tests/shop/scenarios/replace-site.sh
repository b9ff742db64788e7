# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A site's only machine is replaced by one with the same host name and another address, which then changes again.

node_field() { kube "$1" get node till --output "jsonpath={$2}"; } # MACHINE PATH
set_up() { site_token "$1" berlin | on "$2" kedge setup k3s - "${@:3}"; } # add|replace MACHINE FLAG...
open_entries() { # MACHINE conflicts|pending
	on "$1" kedge "$2" list --output json | jq -n --arg list "$2" 'input[$list][] | select(.state != "closed")'
}
distribution_problems() {
	on spare kedge doctor --output json | jq -n 'input.findings[] | select(.subject == "distribution" and .level != "ok")'
}

check_address() {
	await "the Node has the address $1" prints "$1" node_field spare '.status.addresses[?(@.type=="InternalIP")].address' || return
	await "the network policy controller runs" shows KUBE-ROUTER-INPUT on spare iptables-save || return
	await "the application answers at $1" serves "$1:30100"
	await "flannel announces $1" prints "$1" node_field spare '.metadata.annotations.flannel\.alpha\.coreos\.com/public-ip'
	await "the Service of the API server has only $1" prints "$1" \
		kube spare get endpointslice kubernetes --output 'jsonpath={.endpoints[*].addresses[*]}'
	await "the hub shows $1" shows "\"address\": *\"$1\"" on hub kedge get nodes --sites berlin --output json
	verify "doctor reports no problem with k3s" prints_nothing distribution_problems
}

verify "the hub starts" start_hub || return
verify "the first machine starts" machine till 10.0.0.21 || return
verify "it is set up" set_up add till || return
verify "k3s starts" start_k3s till || return
await "the application is deployed" deploy_web till web 1 30100 || return
await "the application answers" serves 10.0.0.21:30100 || return
verify "the Node gets a label" kube till label node till aisle=seven
await "the label reaches the hub" shows seven on hub kedge get nodes --sites berlin --output json || return
k3s_token=$(on till cat /var/lib/rancher/k3s/server/token)
identity=$(node_field till '.metadata.uid}{.metadata.labels.aisle}{.spec.podCIDR')
verify "the machine fails" cut_power till || return

verify "the spare machine starts" machine spare 10.0.0.22 till || return
append spare /root/k3s-token <<<"$k3s_token"
verify "it replaces the site" set_up replace spare --k3s-token-file k3s-token || return
verify "doctor expects k3s to start" prints_nothing distribution_problems
verify "k3s starts on the spare machine" start_k3s spare || return
check_address 10.0.0.22 || return
verify "the Node keeps its UID, label and Pod network" prints "$identity" \
	node_field spare '.metadata.uid}{.metadata.labels.aisle}{.spec.podCIDR'
await "the site is in sync" hub_in_sync spare
for name in spare hub; do
	verify "no conflict is open on $name" prints_nothing open_entries $name conflicts
	verify "nothing is pending on $name" prints_nothing open_entries $name pending
done

flush spare
verify "the power fails" cut_power spare || return
# shellcheck disable=SC2154 # run.sh sets work
echo 10.0.0.23 >"$work/machines/spare/address"
verify "the machine boots with another address" boot spare || return
check_address 10.0.0.23
