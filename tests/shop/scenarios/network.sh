# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016,SC2034
# k3s with DHCP and without a default route: a single machine whose address changes, and then a pair with a new router.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
DHCP=1 FIREWALL=1 PULL=0

# Each machine has a Pod with its name. The Service has the cluster IP 10.43.0.10N and the node port 3008N.
number() { if [ "$1" = first ]; then echo 1; else echo 2; fi; }
deploy() { # NAME
	kube "$1" apply --validate=false -f - <<-EOT
		apiVersion: v1
		kind: List
		items: [
		 {apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {app: $1}}, spec: {nodeName: $1,
		  tolerations: [{operator: Exists}], containers: [{name: web, image: "kedge.invalid/box:1"}]}},
		 {apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {type: NodePort, selector: {app: $1},
		  clusterIP: 10.43.0.10$(number "$1"), ports: [{port: 80, nodePort: 3008$(number "$1")}]}}]
	EOT
}
from_pod() { kube "$1" exec "$1" -- sh -c 'printf "GET / HTTP/1.0\r\n\r\n" | nc -w 3 $0 $1' "${2%:*}" "${2#*:}"; } # NAME ADDRESS:PORT
from_host() { on "$1" curl --silent --show-error --max-time 3 "http://$2"; }

# reaches FROM TO : the Pod of one machine, that machine and a client of its node port all reach the Pod of another.
reaches() {
	local from node_port
	node_port=$(address_of "$1"):3008$(number "$2")
	shows "$2" serves "$node_port" || return
	for from in from_host from_pod; do
		shows "$2" $from "$1" "10.43.0.10$(number "$2"):80" && shows "$2" $from "$1" "$node_port" &&
			shows 'HTTPS server' $from "$1" 10.43.0.1:443 || return
	done
}
tunnel_ends_at() { shows "local $2 " on "$1" ip -details link show flannel.1; } # NAME ADDRESS
uses_own_address() {                                                             # NAME
	tunnel_ends_at "$1" "$(address_of "$1")" && kube "$1" get node "$1" --output json | holds '[.status.addresses[0].address,
		.metadata.annotations["flannel.alpha.coreos.com/public-ip"]] | unique == ["'"$(address_of "$1")"'"]'
}
single_works() { reaches first first && uses_own_address first; }
pair_works() {
	serves "$VIRTUAL_IP:30081" && serves "$VIRTUAL_IP:30082" && reaches first second && reaches second first &&
		uses_own_address first && uses_own_address second && kube first --server "https://$VIRTUAL_IP:6443" get --raw /readyz
}
holds_virtual_ip() { shows inet on "$1" ip address show to "$VIRTUAL_IP"; }
renew_leases() { for name; do on "$name" networkctl reconfigure eth0 && retry 60 shows inet on "$name" ip address show to "$(address_of "$name")" || return; done; }

single_machine() {
	local started
	uplink no-route && verify "a machine starts" machine first 10.0.0.1 && verify "it is set up" on first kedge setup k3s &&
		verify "k3s starts without a default route" start_k3s first && await "it accepts a Pod" deploy first &&
		await "the Services work" single_works || return
	verify "there is still no default route" prints_nothing on first ip route show default
	started=$(invocation first k3s)
	uplink up && verify "they work when the route returns" single_works
	verify "the uplink is used" shows 'via 10.0.0.254' on first ip route get 198.51.100.2
	uplink no-route && verify "they work when the route vanishes" single_works
	on first systemctl start kedge-check && verify "k3s has kept running" shows "$started" invocation first k3s
	renumber 10.1.0 && renew_leases first && await "k3s follows a new address by itself" single_works
}

grow() {
	ends_with 1 'systemctl restart k3s' on first kedge setup k3s --virtual-ip "$VIRTUAL_IP" && on first systemctl restart k3s &&
		on first kedge setup k3s --virtual-ip "$VIRTUAL_IP" --output json | jq -ern input.token >"$work/token" &&
		machine second 10.1.0.2 && on second kedge setup k3s - <"$work/token"
}

# The timer is off at first, because it would repair a wrong tunnel.
tunnel() {
	on second systemctl stop kedge-check.timer && on first systemctl stop keepalived &&
		await "the second machine holds the virtual IP" holds_virtual_ip second && verify "its k3s starts" start_k3s second &&
		await "it accepts a Pod" deploy second && await "flannel avoids the virtual IP" pair_works || return
	on second sh -ec "ip address change $VIRTUAL_IP/32 dev eth0 preferred_lft forever; systemctl restart k3s"
	await "flannel chooses a virtual IP without the mark" tunnel_ends_at second "$VIRTUAL_IP"
	on second systemctl start kedge-check.timer kedge-check && await "the timer repairs that" pair_works
	on first systemctl start keepalived && on second systemctl stop keepalived &&
		await "the Pods reach each other after the address has moved" pair_works && on second systemctl start keepalived
}

new_router() {
	local name old=$VIRTUAL_IP
	renumber 10.2.0 && renew_leases first second || return
	for name in first second; do
		verify "the set-up restarts k3s on the $name machine" shows 'Restart k3s' on $name kedge setup k3s --virtual-ip "$VIRTUAL_IP"
		verify "the old virtual IP is gone" prints_nothing on $name ip address show to "$old"
	done
	await "the shop works with the new router" pair_works && await "the pair is in sync" both_in_sync
}

has_tried_k3s() { shows 'no IPv4 address yet' on "$1" journalctl --boot --unit k3s; }
late_dhcp() {
	local name
	# shellcheck disable=SC2317 # boot calls it, and must not wait for DHCP
	has_address() { true; }
	flush first && flush second && cut_power first second && end_process "$work/dhcp.pid" TERM && boot first && boot second || return
	for name in first second; do await "k3s starts without an address on the $name machine" has_tried_k3s $name; done
	start_dhcp && await "the shop starts when the DHCP server returns" pair_works && await "the pair is in sync" both_in_sync
}

single_machine && verify "it grows to a pair" grow && tunnel && new_router && late_dhcp || return
for name in first second; do await "the doctor finds no error on the $name machine" omits '^ERROR' on $name kedge doctor; done
