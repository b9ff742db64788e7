#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# hub_upgrade.sh : neither the upgrade of a hub from release 0.5.0 nor the way back delivers anything again, and a site
# whose lost release came from 0.5.0 is recovered. The site runs 0.5.0 with a real control plane.
# Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/restore_lib.sh
. "$root/tests/fleet/restore_lib.sh"
new=$kedge
old=$("$root/tests/upgrade/build.sh" 0.5.0) || exit $?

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
must "the hub is backed up" back_up_hub
deliver 4
switch_hub "$new"

must "the hub starts from its backup" restore_hub
must "the site is held" placement_reaches shop NeedsRecovery
must "Helm repeats the upgrade, without waiting for workloads" release shop 4 --wait=hookOnly
must "the recovery is decided" eventually "$kedge" fleet recover --yes
must "delivery resumes" has_ready_sites shop 1
deliver 5
check "each version and migration arrived once" prints 'web 2 3 4 5, migrate 2 3 4 5' history_of berlin shop
finish
