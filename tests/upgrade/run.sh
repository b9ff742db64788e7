#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [VERSION] : upgrades from a release, by default the last one, and downgrades to it again. VERSION must be
# 0.7.0 or later. Without it, a short selection of the scenarios runs.
# Ends with "N passed, N failed"; exit status 77 means that the release cannot be built here.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
OLD_KEDGE=$(tests/upgrade/build.sh "$@") || exit
export OLD_KEDGE
version=$("$OLD_KEDGE" version | sed -n 's/^kedge Version: //p')
part_seconds=800 part_jobs=2
. tests/lib/parts.sh

part "from_$version" tests/upgrade/scenarios.py build/kedge ${1:+--long}
part "from_${version}_resyncs" tests/upgrade/resyncs.py build/kedge ${1:+--long}
part "from_${version}_merges" tests/pair/merges.py build/kedge old_peer:{a,b} old_release_finishes old_member_takes_over
if [ -n "${1:-}" ]; then
	part "from_${version}_hub_promotion" tests/pair/hub_promotion.py build/kedge promotes:old
	part "from_${version}_site_key" tests/pair/site_key.py build/kedge old_hub old_peer
	part "from_${version}_proxies" tests/sync/hub/routes.sh build/kedge "$OLD_KEDGE"
fi
parts_end
