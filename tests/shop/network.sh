# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The router between the shop and the cloud, with its DHCP server and its uplink. All state is in $work.
# shellcheck disable=SC2154,SC2016 # lib.sh sets here and work; single quotes are for other shells

router() { nsenter --target "$(cat "$work/router.pid")" --net env -u http_proxy -u https_proxy -u all_proxy "$@"; }

# start_daemon NAME COMMAND... : runs a server on the router. Its files are $work/NAME.pid and $work/NAME.log.
start_daemon() {
	end_process "$work/$1.pid" TERM
	router setsid --fork sh -c 'echo $$ >"$0"; exec "$@"' "$work/$1.pid" "${@:2}" </dev/null >>"$work/$1.log" 2>&1
	until_true 60 alive_file "$work/$1.pid"
}
router_listens() { router ss --no-header --listening --tcp --udp "sport = $1" | grep . >/dev/null; } # PORT

# The router has no other interfaces than these, so nothing can reach the host's network.
start_network() {
	setsid --fork unshare --net sh -c 'echo $$ >"$0"; exec sleep 1d' "$work/router.pid" </dev/null >/dev/null 2>&1
	until_true 60 alive_file "$work/router.pid" || return
	router ip -batch - <<-EOT || return
		link set lo up
		link add shop up address 02:00:00:00:01:01 type bridge
		address add 10.0.0.254/24 dev shop
		link add cloud up address 02:00:00:00:01:02 type bridge
		address add 198.51.100.254/24 dev cloud
	EOT
	echo 10.0.0 >"$work/subnet"
	router sysctl -qe net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=0 && start_dhcp && create_registry
}

stop_network() {
	registry down
	end_process "$work/www.pid" TERM
	end_process "$work/dhcp.pid" TERM
	end_process "$work/router.pid" TERM
	rm -f "$work/no-route"
}

cable() { router ip link set "p-$1" "$2"; }         # NAME up|down
mac_address() { printf 02:00:00:00:00:%02x "$1"; } # LAST-OCTET

# Every address is reserved for the machine whose MAC address has the same last octet. There is no name server.
start_dhcp() {
	local subnet octet
	subnet=$(cat "$work/subnet")
	{
		printf '%s\n' port=0 interface=shop leasefile-ro no-ping dhcp-authoritative "dhcp-range=$subnet.0,static,1d"
		[ ! -e "$work/no-route" ] || echo dhcp-option=option:router
		for octet in {1..253}; do printf dhcp-host= && mac_address "$octet" && echo ",$subnet.$octet"; done
	} >"$work/dhcp.conf"
	start_daemon dhcp dnsmasq --keep-in-foreground --pid-file= --log-facility=- --conf-file="$work/dhcp.conf" &&
		until_true 60 router_listens 67
}

has_gateway() { on "$1" ip route show default via "$(cat "$work/subnet").254" | grep . >/dev/null; } # NAME
route_is_current() { if [ -e "$work/no-route" ]; then ! has_gateway "$1"; else has_gateway "$1"; fi; }

update_route() { # NAME
	local change=add
	! route_is_current "$1" || return 0
	[ ! -e "$work/no-route" ] || change=delete
	if [ -e "$work/machines/$1/dhcp" ]; then
		on "$1" networkctl renew eth0 && until_true 60 route_is_current "$1"
	else
		on "$1" ip route $change default via "$(cat "$work/subnet").254"
	fi
}

# uplink up|down|no-route : "down" drops all packets between the shop and the cloud. "no-route" also withdraws the
# default route from the shop's machines, including those that boot later.
uplink() {
	local name verdict=drop
	case $1 in
	up) rm -f "$work/no-route" && verdict=accept ;;
	down) rm -f "$work/no-route" ;;
	no-route) touch "$work/no-route" ;;
	*) return 2 ;;
	esac
	router nft -f - <<-EOT && start_dhcp || return
		add table ip uplink
		add chain ip uplink packets { type filter hook prerouting priority 0; }
		flush chain ip uplink packets
		add rule ip uplink packets iifname shop ip daddr 198.51.100.0/24 $verdict
		add rule ip uplink packets iifname cloud ip daddr 10.0.0.0/8 $verdict
	EOT
	for name in $(machine_names); do
		is_off "$name" || ! is_in_shop "$name" || update_route "$name" || return
	done
}

# renumber 10.X.Y : a new router has this subnet. Each machine gets its address in it at its next boot.
renumber() {
	local name
	router ip -4 address flush dev shop && router ip address add "$1.254/24" dev shop || return
	echo "$1" >"$work/subnet"
	for name in $(machine_names); do
		! is_in_shop "$name" || sed -i "s/.*\./$1./" "$work/machines/$name/address"
	done
	VIRTUAL_IP=$1.${VIRTUAL_IP##*.}
	start_dhcp
}
