# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# New routers give a pair other addresses, with each kind of witness and without an uplink. Then one machine starts by
# itself under the policy `available`. k3s is not installed.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"

written=0
set_up() { on "$1" kedge setup k3s --virtual-ip "$VIRTUAL_IP" "${@:2}"; } # NAME FLAG...
form_pair() {
	hub_token=$(site_token add berlin) || return
	set_up first "$hub_token" --policy available --output json | jq -ern input.token >"$work/token" &&
		on second kedge setup k3s - <"$work/token"
}
status_holds() { on "$1" kedge pair status --output json | holds "$2"; } # NAME CONDITION
remedies() { on "$1" kedge doctor --output json | jq -r '.findings[].mend' || true; }
datastore() { # NAME METHOD REQUEST
	on "$1" env -C /var/lib/kedge/tls curl -fsS -m 3 --cacert ca.crt --cert client.crt --key client.key \
		"https://127.0.0.1:2379/v3/kv/$2" -d "$3"
}
write() { datastore "$1" put "{\"key\": \"$(printf w%s $written | base64)\"}" && written=$((written + 1)); }
has_writes() { datastore "$1" range '{"key": "dw==", "range_end": "eA=="}' | holds ".count == \"$written\""; }
boot_all() { for name; do boot "$name" || return; done; }
# On a busy host, a member could otherwise take over between the loss of its network and that of its power.
power_cut() {
	for name; do flush "$name" || return; done
	[ $# -gt 1 ] || on "$1" systemctl kill --signal STOP kedge || return
	cut_power "$@"
}
new_router() { power_cut "${@:2}" && renumber "$1" && boot_all "${@:2}"; } # SUBNET NAME...
start_witness() {
	machine witness "$1" && on witness systemctl enable --now kedge-witness &&
		retry 30 on witness cat /var/lib/kedge-witness/token &&
		on witness cat /var/lib/kedge-witness/token | append first /root/witness-token
}
swap_addresses() {
	local first second
	first=$(address_of first) && second=$(address_of second) && power_cut first second || return
	echo "$second" >"$work/machines/first/address"
	echo "$first" >"$work/machines/second/address"
	boot_all first second
}

check_pair() {
	await "the pair is in sync" both_in_sync || return
	for name in first second; do
		await "$name has every write" has_writes $name
		verify "$name has no fault or incident" status_holds $name \
			'[.conditions[].condition] - ["witness-unavailable", "unconfirmed-file"] == []'
	done
	await "the pair accepts a write" write second
}

repair() { # NAME FLAG... : first on this machine, then on the other
	verify "the set-up is repeated on $1" set_up "$@" &&
		verify "and on the other machine" set_up "$(other "$1")" "${@:2}" && check_pair
}

verify "the hub starts" start_hub || return
verify "the first machine starts" machine first 10.0.0.1 || return
verify "the second machine starts" machine second 10.0.0.2 || return
verify "the pair is set up" form_pair || return
await "the second machine has the policy" status_holds second '.policy == "available"'
verify "the set-up changes the policy" set_up second --policy safe || return
await "the pair accepts a write" write first || return
verify "the uplink fails" uplink no-route || return

verify "the hub is the witness, and the router is replaced" new_router 10.1.0 first second || return
await "the doctor names the remedy" shows "kedge setup k3s --virtual-ip" remedies first
repair first || return

await "the witness is removed" on first kedge pair set --witness none || return
verify "the router is replaced" new_router 10.2.0 first second || return
await "the first machine accepts a write by itself" write first
repair second || return

verify "the machines swap their addresses" swap_addresses || return
repair first || return

verify "a local witness starts" start_witness 10.2.0.3 || return
await "the pair uses it" on first kedge pair set --witness 10.2.0.3:2393 --witness-token-file /root/witness-token || return
verify "the router is replaced" new_router 10.3.0 first second witness || return
repair second --witness 10.3.0.3:2393 || return

verify "the power fails" power_cut first second witness || return
renumber 10.4.0
verify "only one member starts behind the next router" boot_all second witness || return
verify "the set-up is repeated there" set_up second --witness 10.4.0.3:2393 || return
await "it accepts a write" write second || return
verify "the other member returns" boot first || return
verify "its set-up is repeated without the witness" set_up first || return
check_pair || return
await "it has learned the witness's address" status_holds first '.["witness-state"] == "available"'

verify "the set-up changes the policy back" set_up first --policy available || return
verify "the second machine fails" power_cut second || return
await "the first one accepts a write that the second lacks" write first || return
verify "the power fails" power_cut first witness || return
verify "only the second machine starts" boot second || return
await "it accepts a write without peer, witness and uplink" write second || return
verify "the router is replaced while both members lead" new_router 10.5.0 second || return
verify "the first machine returns" boot first || return
await "it accepts a write too" write first
verify "the original command is repeated, with the hub's token" set_up first "$hub_token" || return
verify "the set-up is repeated on the other machine" set_up second || return
check_pair
