#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh [VERSION] : a release before this one, built from the history: it opens what this one wrote and the other
# way round, and a hub and a site of the two sync with each other.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
# shellcheck source=tests/sync/partition/checks.sh
. tests/sync/partition/checks.sh upgrade
new=$root/build/kedge

old=$(tests/upgrade/build.sh "$@") || exit
release() { "$1" version | sed -n 's/^kedge Version: //p'; }
echo "from $(release "$old") to $(release "$new")"

# --- the data: there, back, and there again -------------------------------------------------------------
with() { # PROGRAM: serves the same folder from now on
	kedge=$1
	kedge_start "$work/one"
}
with "$old"
put "$work/one" a old
kedge_stop "$work/one"
check "this release opens the data of the one before" with "$new"
check "and has what was written" is_value "$work/one" a old
put "$work/one" b new
"$new" snapshot save "$work/snapshot" --data-dir "$work/one/data" >/dev/null
kedge_stop "$work/one"
check "the release before opens what this one wrote" with "$old"
check "and has all of it" is_value "$work/one" b new
put "$work/one" a again
kedge_kill "$work/one"
check "after a kill this one opens it again" with "$new"
check "with what the other wrote last" is_value "$work/one" a again
kedge_stop "$work/one"
check "all of it is sound" says 'no corruption' "$new" check --data-dir "$work/one/data"
check "the release before restores a snapshot of this one" "$old" snapshot restore "$work/snapshot" --data-dir "$work/restored"

# --- a hub and a site of two releases -------------------------------------------------------------------
pair() { # NAME HUB-PROGRAM SITE-PROGRAM
	local key=/registry/configmaps/default
	kedge=$2
	hub_start
	site_invite "$1"
	kedge=$3
	site_start "$1"
	put "$work/$1" $key/a site
	check "$1: what the site writes comes to the hub" soon is_value "$work/hub" "/sites/$1$key/a" site
	put "$work/hub" "/sites/$1$key/b" hub
	check "$1: and the other way round" soon is_value "$work/$1" $key/b hub
	check "$1: both are even" soon is_even "$1"
	sites_stop
}
pair new-site "$old" "$new"
pair old-site "$new" "$old"

# What a hub does not take must not be deleted at a site that never heard of such hubs.
kedge=$new
hub_start
site_invite part-site
kedge=$old
site_start part-site
key=/registry/configmaps
put "$work/part-site" $key/other/a site
check "what is in other namespaces comes first" soon is_value "$work/hub" "/sites/part-site$key/other/a" site
check "the hub is to have some namespaces only" "$new" site set part-site --namespaces 'def*' --data-dir "$work/hub/data"
check "... and lets go of the others" soon is_value "$work/hub" "/sites/part-site$key/other/a" ""
case $(release "$old") in
0.1.*) check "... a site that does not know that says to update it" soon says 'Upgrade kedge at the site' cat "$work"/part-site/kedge.*.log ;;
*) check "... and the site goes on with it" soon is_even part-site ;;
esac
check "... and nothing is deleted at the site" is_value "$work/part-site" $key/other/a site
# Release 0.2.0 has no HA pair.
case $(release "$old") in
0.2.0) ;;
0.3.0)
	check "a pair is upgraded one member at a time without an incident" \
		env OLD_KEDGE="$old" tests/pair/lineage.py "$new" upgrade:follower upgrade:leader \
		deferred_with_old_peer:new deferred_with_old_peer:old
	check "hubs, sites and pairs of both releases keep a site's keys and credentials" tests/sync/hub/releases.sh "$old"
	;;
*)
	check "a hub, a pair and its witness are upgraded and downgraded one at a time without a loss" \
		env OLD_KEDGE="$old" tests/faults/unattended/repair.py "$new" rolling_upgrade
	;;
esac
checks_end
