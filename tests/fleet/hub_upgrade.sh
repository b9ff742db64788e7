#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# hub_upgrade.sh : neither the upgrade of a hub from the last release nor the way back delivers anything again.
# The site runs the last release with a real control plane.
# Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/restore_lib.sh
. "$root/tests/fleet/restore_lib.sh"
new=$kedge
old=$("$root/tests/upgrade/build.sh") || exit $?

last_delivery() {
	at_site berlin get replicaset shop -n kedge-system -o json |
		jq -enr 'input.metadata.annotations | [.["kedge.dev/" + ("revision", "sequence", "delivered-generation")]] | join(" ")'
}

switch_hub() { # PROGRAM
	local before
	before=$(last_delivery)
	fleet_serve_stop
	kedge_stop "$work/hub"
	kedge=$1
	fleet_hub_start
	fleet_serve_start
	must "the site reconnects" eventually is_even berlin
	# The stored status is that of the other program until the spec changes.
	must "the Placement is changed" place shop "{name: all, maxConcurrent: $passed}"
	must "the site is ready" has_ready_sites shop 1
	check "nothing is delivered again" prints "$before" last_delivery
}

deliver() { # VERSION
	must "Helm releases version $1" release shop "$1"
	must "the site has it" has_ready_sites shop 1
}

kedge=$old
fleet_hub_start
fleet_site_start berlin
record_writes berlin
fleet_serve_start
must "the Placement is created" place shop '{name: all}'
deliver 2
switch_hub "$new"
deliver 3
switch_hub "$old"
deliver 4
switch_hub "$new"
deliver 5
check "each version and migration arrived once" prints 'web 2 3 4 5, migrate 2 3 4 5' history_of berlin shop
finish
