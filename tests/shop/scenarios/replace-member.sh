# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The first machine of a pair is replaced by one with the same host name and another address. The hub then
# refuses the old machine.

invite() { token=$(on "$1" kedge setup k3s "${@:2}" --output json | jq -ern input.token); } # MACHINE ARGUMENT...
accept() { on "$1" kedge setup k3s - <<<"$token"; }
node_addresses() { kube b get nodes --output 'jsonpath={.items[*].status.addresses[?(@.type=="InternalIP")].address}'; }
remedies() { on "$1" kedge doctor --output json | jq -r '.findings[].mend'; }
site_key() { on hub grep '^key: ' /var/lib/kedge/data/sync/sites.txt; }
problems() { on "$1" kedge status --output json | jq -en 'input | [.problems[].alert]'; }
can_write() { kube "$1" annotate --overwrite namespace default "written-by=$1"; }

verify "the hub starts" start_hub || return
verify "the first machine starts" machine a 10.0.0.1 || return
verify "the second machine starts" machine b 10.0.0.2 || return
verify "the first machine is set up" invite a "$(site_token add berlin)" --virtual-ip "$VIRTUAL_IP" || return
verify "the second machine is set up" accept b || return
verify "k3s starts on the first machine" start_k3s a || return
await "the application is deployed" deploy_web a web 1 30100 || return
await "the application answers" serves 10.0.0.1:30100 || return
verify "k3s starts on the second machine" start_k3s b || return
await "its Node is ready" node_ready b || return
await "the pair is in sync" pair_in_sync b || return

verify "the first machine fails" cut_power a || return
await "the application moves to the survivor" serves 10.0.0.2:30100 || return
survivor=$(invocation b k3s)
verify "the spare machine starts" machine spare 10.0.0.3 a || return
old_key=$(site_key)
verify "the survivor invites it" invite b --replace-member || return
verify "the spare machine is set up" accept spare || return
verify "k3s starts on it" start_k3s spare || return
await "only the replaced Node has a new address" prints "10.0.0.3 10.0.0.2" node_addresses || return
await "the network policy controller runs" shows KUBE-ROUTER-INPUT on spare iptables-save || return
await "the replaced Node is ready" node_ready b a
await "it reaches the Pod on the survivor" serves 10.0.0.3:30100
await "the Service of the API server has both addresses" prints "10.0.0.2 10.0.0.3" \
	kube b get endpointslice kubernetes --output 'jsonpath={.endpoints[*].addresses[*]}'
await "doctor reports the old node password" shows "delete secret a.node-password.k3s" remedies spare
await "the hub lists a new key" omits "$old_key" site_key
await "the survivor reports no old key" omits KedgeOldKeyValid problems b
verify "k3s has not restarted on the survivor" prints "$survivor" invocation b k3s
await "the pair is in sync again" pair_in_sync spare || return

verify "the survivor fails too" cut_power b || return
await "the spare machine takes over" can_write spare || return
await "it connects to the hub" hub_in_sync spare
await "the application answers at the virtual IP" serves "$VIRTUAL_IP:30100"

echo 198.51.100.77 >"${work:?}/machines/a/address"
rm -f "$work/machines/a/dhcp" # Only the shop has a DHCP server.
verify "the old machine starts in a workshop" boot a || return
await "its status says that it was replaced" shows "another one has replaced it" on a kedge pair status
await "somebody promotes it anyway" on a kedge pair promote --force || return
await "the hub refuses it" shows KedgeSiteRefused problems a
await "the shop is still in sync with the hub" hub_in_sync spare
verify "the application still answers" serves "$VIRTUAL_IP:30100"
