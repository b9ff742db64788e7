#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# hub_restore.sh : a hub with 20 sites is restored from before a Helm upgrade with a migration. No site is downgraded,
# and each runs the migration once. berlin and oslo have real control planes; a script writes the status at the others.
# HUB=sqlite (the default) or HUB=etcd. Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/restore_lib.sh
. "$root/tests/fleet/restore_lib.sh"

# Sites that are ahead get the lost upgrade, and those that are behind miss it. Late ones return after the recovery.
ahead=(berlin s{01..10}) ahead_late=(oslo s{11..13}) behind=(s{14..16}) behind_late=(s17 s18)
all=("${ahead[@]}" "${ahead_late[@]}" "${behind[@]}" "${behind_late[@]}")
stages='{name: canary, siteSelector: {matchLabels: {ring: canary}}}, {name: rest, minReady: 1}'

wires() { # cut|up SITES...
	local site
	for site in "${@:2}"; do wire "$site" "$1" >/dev/null; done
}

count_in_sync() { fleet get sites -o json | jq '[.items[] | select(.status.state == "InSync")] | length'; }
are_in_sync() { within 240 prints "$1" count_in_sync; }
recovery() { "$kedge" fleet recover --output json "${@:2}" | jq -r "$1"; } # FILTER [ARGUMENTS...]
addresses() { "${@:2}" get service web -n "$1" -o 'jsonpath={.spec.clusterIP} {.spec.ports[0].nodePort}'; }

running() { # SITE NAMESPACE
	at_site "$1" get service web -n "$2" -o 'jsonpath={.metadata.resourceVersion} ' &&
		at_site "$1" get pods -n "$2" -l app=web -o 'jsonpath={..metadata.uid}'
}

check_histories() { # NAMESPACE HISTORY SITES...
	local site
	for site in "${@:3}"; do check "$site has had $2 in $1" prints "$2" history_of "$site" "$1"; done
}

fleet_hub_start
fleet_sites_start berlin oslo
for site in s{01..18}; do
	site_invite "$site"
	site_start "$site"
	background "$site-manager" python3 "$root/tests/fleet/answer_receipts.py" "$(endpoint_of "$work/$site")" --workloads
done
for site in "${all[@]}"; do record_writes "$site"; done
fleet_serve_start
fleet_label_site berlin ring=canary
must "all sites connect" are_in_sync 20
must "the Placement shop is created" place shop "$stages"
must "version 1 is installed" release shop 1
must "all sites have it" has_ready_sites shop 20
must "the hub is backed up" back_up_hub

say "After the backup, shop gets a migration and a Service, and a chart with a random value is installed in till."
wires cut "${behind[@]}" "${behind_late[@]}"
must "five sites are away" are_in_sync 15
must "shop is upgraded" release shop 2
must "the Placement till is created" place till '{name: all, minReady: 1}'
must "till is installed" release till 2 --set random=true
for name in shop till; do must "the connected sites have $name" has_ready_sites "$name" 15; done
declare -A before
for site in berlin oslo; do
	for name in shop till; do before[$site $name]=$(running "$site" "$name"); done
done
shop_addresses=$(addresses shop at_site oslo)

say "The hub is restored."
wires cut "${ahead_late[@]}"
must "the hub starts from its backup" restore_hub
wires up "${behind[@]}"
must "the sites reconnect" are_in_sync 14
must "the Placement asks for a recovery" placement_reaches shop NeedsRecovery
check "a reset is refused" ends_with 1 'could downgrade' "$kedge" fleet reset shop --site berlin
check "the preview shows the downgrade" ends_with 0 'update  deployments/shop/web' "$kedge" fleet recover
check "it lists the sites that are ahead" prints "${ahead[*]}" recovery '[.placements[].groups[].sites[]] | sort | join(" ")'

say "The lost changes are repeated."
must "Helm repeats the upgrade" release shop 2
must "delivery resumes without a decision" has_ready_sites shop 14
check "the fleet's Service has the sites' addresses" prints "$shop_addresses" addresses shop fleet
must "the Placement till is created again" place till '{name: all, minReady: 1}'
must "Helm repeats the install" release till 2 --set random=true
must "the random value needs a decision" placement_reaches till NeedsRecovery
check "the preview shows only that value" prints 'update configmaps/till/random, skip jobs/till/migrate' \
	recovery '[.placements[].groups[].changes[] | "\(.action) \(.key)"] | join(", ")'
must "one command decides" prints true recovery .decided --yes
must "delivery resumes" has_ready_sites till 14
for name in shop till; do
	check "berlin has the same Pod and Service in $name" prints "${before[berlin $name]}" running berlin "$name"
done
check_histories shop 'web 1 2, migrate 1 2' "${ahead[@]}" "${behind[@]}"

say "The late sites return after another upgrade."
must "shop is upgraded again" release shop 3
wires up "${ahead_late[@]}" "${behind_late[@]}"
for name in shop till; do must "all sites have $name" has_ready_sites "$name" 20; done
check_histories shop 'web 1 2 3, migrate 1 2 3' "${all[@]}"
check_histories till 'web 2, migrate 2' "${all[@]}"
check "oslo has the same Pod and Service in till" prints "${before[oslo till]}" running oslo till
check "oslo has the same addresses in shop" prints "$shop_addresses" addresses shop at_site oslo
finish
