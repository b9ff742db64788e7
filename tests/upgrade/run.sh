#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [VERSION] : upgrades from a release, by default the last one, and downgrades to it again. It runs scenarios.py,
# and those scenarios of other tests that need this particular release. Without VERSION, it runs a short selection.
# Ends with "N passed, N failed"; exit status 77 means that the release cannot be built here.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
OLD_KEDGE=$(tests/upgrade/build.sh "$@") || exit
export OLD_KEDGE
version=$("$OLD_KEDGE" version | sed -n 's/^kedge Version: //p')
part_seconds=800 part_jobs=2
. tests/lib/parts.sh

part "from_$version" tests/upgrade/scenarios.py build/kedge ${1:+--long}
if [ -z "${1:-}" ]; then # The short selection also has the scenarios that need release 0.5.0.
	version=0.5.0
	OLD_KEDGE=$(tests/upgrade/build.sh $version) || exit
fi
case $version in
0.5.0)
	part "from_${version}_resyncs" tests/upgrade/resyncs.py build/kedge ${1:+--long}
	part "from_${version}_disclosure" tests/sync/hub/disclosure.py build/kedge rollback:old local_rules:sqlite:old
	part "from_${version}_merges" tests/pair/merges.py build/kedge old_peer:{a,b} old_release_refuses old_member_takes_over
	[ -z "${1:-}" ] || part "from_${version}_hub_promotion" tests/pair/hub_promotion.py build/kedge promotes:old
	[ -z "${1:-}" ] || part "from_${version}_site_key" tests/pair/site_key.py build/kedge old_hub old_peer old_peer_pause old_replacement
	;;
0.4.0)
	part "from_${version}_pod_access" tests/sync/access/run.py build/kedge plain_site:old old_hub
	part "from_${version}_batch_join" tests/sync/hub/batch.py build/kedge previous_release
	part "from_${version}_control" tests/cli/control.py build/kedge
	part "from_${version}_refusals" tests/sync/hub/refusals.sh "$OLD_KEDGE"
	part "from_${version}_decisions" tests/sync/hub/decisions.sh older
	part "from_${version}_light_leases" tests/pair/deferred_leases.py build/kedge peer_without_option:old
	;;
0.3.0)
	part "from_${version}_site_owned" tests/sync/hub/releases.sh "$OLD_KEDGE"
	part "from_${version}_light_writes" tests/pair/lineage.py build/kedge deferred_with_old_peer:{new,old}
	part "from_${version}_witness" tests/pair/witness.py build/kedge releases
	part "from_${version}_hubs_as_one" tests/sync/hub/as_one.sh
	part "from_${version}_proxies" tests/sync/hub/routes.sh build/kedge "$OLD_KEDGE"
	;;
esac
parts_end
