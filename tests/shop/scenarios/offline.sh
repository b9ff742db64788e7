# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# A pair with a local witness gets an application from the hub, and then loses its uplink, its default route and the
# registry. The application must answer after the loss of either machine, and after a cold start.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
# shellcheck source=tests/shop/till.sh
. "$here/till.sh"
DHCP=1 FIREWALL=1 PULL=1

deliver() {
	create_till fleet && fleet label site berlin type=shop && fleet create -f - <<-EOT
		apiVersion: kedge.dev/v1alpha1
		kind: Placement
		metadata: {name: shop}
		spec: {siteSelector: {matchLabels: {type: shop}}, images: {}}
	EOT
}
has_everything() {
	# One slow answer of the API server can have moved the virtual IP.
	has_virtual_ip "$1" || on "$(other "$1")" systemctl restart keepalived
	prints "$1" nodes_of 'till|stock|coredns' && prints "$1" lease_holders && leads "$1" && has_virtual_ip "$1"
}

lose_machine() {
	await "$1 has the application, CoreDNS, all leases, the virtual IP and the pair's leader" has_everything "$1" &&
		till_survives "$1 loses its power" cut_power "$1" || return
	verify "$1 boots" boot "$1" && await "the shop recovers" shop_is_whole
}

verify "the hub starts" start_fleet || return
verify "the pair is set up" pair_with_witness "$(site_token add berlin)" || return
verify "a client writes at the virtual IP" start_client || return
# The application has never run on the second machine, so only the Placement can bring the images there.
verify "the second node is cordoned" kube first cordon second
verify "the application is delivered" deliver || return
await "the rollout is complete" prints Complete fleet get placement shop --output 'jsonpath={.status.phase}' || return
verify "the second node is uncordoned" kube first uncordon second
await "the till answers on both machines" shop_is_whole || return
flush witness

verify "the registry stops" registry down
verify "the uplink fails" uplink no-route || return
lose_machine first && lose_machine second || return
verify "the whole shop loses its power" cut_power first second witness || return
till_survives "the power returns" boot_all second first witness || return
await "the shop recovers" shop_is_whole || return
for name in first second; do
	verify "$name has no default route" prints_nothing on $name ip route show default
	verify "$name has all acknowledged writes" has_all_writes $name
done

verify "the uplink returns" uplink up
await "the site is in sync again" site_in_sync
for name in hub first second; do await "kedge on $name is healthy" on $name kedge status --check; done
verify "the till still answers" retry 20 till_answers
