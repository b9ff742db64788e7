# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016,SC2034
# The virtual IP among other devices, and keepalived after crashes and network faults. It needs no k3s.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
DHCP=1 FIREWALL=1

holders() { # ADDRESS
	local name
	for name in first second; do on $name ip -oneline address show to "$1" | sed -E "s/.* (deprecated) .*/$name \1/"; done
}
only_holder() { holders "$VIRTUAL_IP" && [[ $(holders "$VIRTUAL_IP") =~ ^($1)\ deprecated$ ]]; } # NAME-PATTERN
refuses() { verify "$1" ends_with 1 "$2" on first kedge setup k3s "${@:3}"; }                     # TEXT MESSAGE OPTION...
uses_id() { on "$1" grep -x " *virtual_router_id $2" /etc/keepalived/keepalived.conf; }           # NAME ID

# The first machine of another kedge pair has 10.0.0.77, with the ID that 10.0.0.10 would get.
neighbor() {
	machine neighbor 10.0.0.50 && on neighbor kedge setup k3s --virtual-ip 10.0.0.77 --vrrp-id 10 &&
		retry 60 shows inet on neighbor ip address show to 10.0.0.77
}
set_up() {
	on first kedge setup k3s --virtual-ip "$VIRTUAL_IP" --vrrp-id 200 --output json | jq -ern input.token >"$work/token" &&
		on second kedge setup k3s - <"$work/token" && uses_id second 200
}

choices() {
	refuses "the address of a device with a firewall is refused" "not a free address" --virtual-ip 10.0.0.50
	refuses "a VRRP ID in use is refused" "10.0.0.50 already uses the VRRP ID 10" --virtual-ip "$VIRTUAL_IP"
	verify "the token carries another ID" set_up && await "one machine has the address" only_holder 'first|second' || return
	refuses "a change to a device's address is refused" "not a free address" --virtual-ip 10.0.0.50
	refuses "a change to another pair's address is refused" "not a free address" --virtual-ip 10.0.0.77
	refuses "a change to the peer's own address is refused" "not a free address" --virtual-ip 10.0.0.2
	refuses "a change to an ID in use is refused" "VRRP ID 10" --vrrp-id 10
	VIRTUAL_IP=10.0.0.11
	verify "the first machine takes a new address" on first kedge setup k3s --virtual-ip $VIRTUAL_IP --reset-options
	await "it holds that address" only_holder first
	on first systemctl kill --signal STOP keepalived
	verify "the second accepts that its silent peer has it" on second kedge setup k3s --virtual-ip $VIRTUAL_IP
	on first systemctl kill --signal CONT keepalived
	verify "the ID stays" uses_id first 200
	verify "the old address is gone" prints_nothing holders 10.0.0.10
}

# Gives the address to the second machine, which shows that its keepalived works.
second_takes_over() { # WHEN
	on first systemctl stop keepalived && await "the second machine takes the address $1" only_holder second &&
		on first systemctl start keepalived
}

crashes() {
	local config=/etc/keepalived/keepalived.conf
	on second systemctl kill --signal KILL keepalived
	await "keepalived returns after a crash" shows '^[1-9]' on second systemctl show --property NRestarts --value keepalived
	second_takes_over "after the crash"
	on second sh -c "mv $config /root; systemctl kill --signal KILL keepalived"
	await "a keepalived that cannot return leaves no address behind" only_holder first
	on second sh -c "mv /root/keepalived.conf $config; systemctl restart keepalived"
}

lost_lease() {
	second_takes_over "before its lease ends"
	on second sh -ec 'systemctl stop systemd-networkd.socket systemd-networkd
		ip address add 169.254.1.2/16 scope link dev eth0; ip address flush to 10.0.0.2' || return
	await "a link-local address does not suffice" shows 'Script\(network\) failed' on second journalctl --unit keepalived
	await "the address moves away" only_holder first
	on second sh -ec 'ip address flush to 169.254.1.2; systemctl start systemd-networkd' && second_takes_over "with its new lease"
}

late_interface() {
	on second sh -ec 'systemctl stop keepalived; ip link set eth0 down; ip link set eth0 name late; systemctl start keepalived
		sleep 3; ip link set late name eth0; ip link set eth0 up' && second_takes_over "when its interface gets its name" || return
	router ip link delete p-second && on second systemctl restart keepalived && sleep 3 &&
		router ip link add p-second up master shop type veth peer name eth0 \
			netns "$(cat "$work/machines/second/pid")" address "$(mac_address 2)" && second_takes_over "when its adapter is plugged in" || return
	verify "keepalived has waited without exiting" prints 0 on second systemctl show --property NRestarts --value keepalived
}

verify "another pair is in the network" neighbor && verify "the first machine starts" machine first 10.0.0.1 &&
	verify "the second machine starts" machine second 10.0.0.2 || return
choices && second_takes_over "at first" && crashes && lost_lease && late_interface || return
await "the pair is in sync" both_in_sync
await "one machine has the address in the end" only_holder 'first|second'
