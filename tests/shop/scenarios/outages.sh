# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The tutorial's shop is healthy at first. It then has two faults that last long enough for the rules of hub_view.awk.

# shellcheck source=tests/shop/scenarios/tutorial.sh
. "$here/scenarios/tutorial.sh" || return
FAULT_S=200

is_quiet() { prints works shop_state && prints connected hub_view; }
on_both() { on first "$@" && on second "$@"; }

await "the shop works" is_quiet || return
verify "a machine shuts down" shut_down second && verify "it boots" boot second || return
await "the shop works after the reboot" is_quiet || return
sleep $FAULT_S
verify "the hub has shown no problem since the set-up began" prints_nothing alerts_since 0

verify "keepalived stops on one machine" on second systemctl stop keepalived
sleep $FAULT_S
verify "the shop could not fail over" prints no-failover shop_state
verify "keepalived starts" on second systemctl start keepalived

verify "k3s stops on both machines" on_both systemctl stop k3s
sleep $FAULT_S
verify "the API is down" prints down shop_state
verify "k3s starts" on_both systemctl start --no-block k3s
await "the problems end by themselves" is_quiet
