# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The tutorial's shop is healthy at first. It then has two faults that last long enough for the rules of hub_view.awk.

# shellcheck source=tests/shop/scenarios/tutorial.sh
. "$here/scenarios/tutorial.sh" || return
FAULT_S=200
BLOCK=(INPUT -i eth0 -p tcp --dport 6443 -j DROP)

is_quiet() { prints works shop_state && prints connected hub_view && serves "$VIRTUAL_IP:30080"; }
on_both() { on first "$@" && on second "$@"; }

await "the shop works" is_quiet || return
verify "a machine shuts down" shut_down second && verify "it boots" boot second || return
await "the shop works after the reboot" is_quiet || return
sleep $FAULT_S
verify "the hub has shown no problem since the set-up began" prints_nothing alerts_since 0

verify "keepalived loses a file on the second machine" on second rm /etc/keepalived/api.curl
verify "a firewall blocks its API server" on second iptables -I "${BLOCK[@]}"
sleep $FAULT_S
verify "the shop could not fail over" prints no-failover shop_state
for cause in firewall api.curl; do
	verify "the hub names $cause" shows "$cause" on hub kedge doctor --site berlin
done
verify "the firewall is opened" on second iptables -D "${BLOCK[@]}"
verify "the set-up is repeated" on second kedge setup k3s

verify "k3s stops on both machines" on_both systemctl stop k3s
sleep $FAULT_S
verify "the API is down" prints down shop_state
verify "k3s starts" on_both systemctl start --no-block k3s
await "the problems end by themselves" is_quiet
