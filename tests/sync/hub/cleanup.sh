#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# cleanup.sh : deleting a site's data at the hub does no harm at the site. HUB=etcd tests a hub on etcd.
# Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/one_etcd.sh
. "$here/one_etcd.sh"

twin=/sites/rome/registry cloud=hub
if [ "${HUB:-}" = etcd ]; then
	cloud=etcd
	etcd_start etcd "$etcd_bin"
fi
start_hub() { if [ "$cloud" = etcd ]; then hub_on_etcd; else serve hub --sync-listen "127.0.0.1:${ports[hub-sync]}"; fi; }
waiting() { ask rome "(.pending // []) | length == $1" pending list; }
# The hub's writes arrive in order, so this one shows that those before it have arrived.
delivered() { put $cloud $twin/configmaps/shop/marker "$1" && until_true 60 shows rome /registry/configmaps/shop/marker "$1"; }
twin_has_plaintext() { until_true 60 grep -rqa purged-plaintext "$work/$cloud"; }
shrink_hub() {
	local revision
	revision=$(ctl "${ports[hub]}" get x -w json | jq .header.revision)
	ctl "${ports[hub]}" compact "$revision" && ctl "${ports[hub]}" --command-timeout 60s defrag
}

start_hub
enrol rome
serve rome
for key in minions/till persistentvolumes/v{1,2,3} clusterroles/r{1,2,3,4} configmaps/shop/{a,b}; do put rome "/registry/$key"; done
check "the twin has the site's objects" has_keys $cloud $twin/configmaps/ 2

# --- the operator deletes the keys of a removed site ---------------------------------------------------------------------
at hub site remove rome >/dev/null
check "the removed site is disconnected" ask rome '.peers[0].state == "not linked"' status
stop rome
ctl "${ports[$cloud]}" del --prefix /sites/rome/ >/dev/null
enrol rome
serve rome
once "a site that joins again gets new writes" delivered again
once "it keeps its objects" has_keys rome /registry/ 11
once "no delete waits there" waiting 0
check "the twin has them again" has_keys $cloud $twin/persistentvolumes/ 3

# --- the cloud deletes cluster-scoped objects ----------------------------------------------------------------------------
ctl "${ports[$cloud]}" del $twin/clusterroles/r1 >/dev/null
ctl "${ports[$cloud]}" del $twin/configmaps/shop/b >/dev/null
check "single deletes pass" has_keys rome /registry/ 9
at rome pause >/dev/null
check "the site is paused" ask rome '.peers[0].state == "not linked"' status
ctl "${ports[$cloud]}" del $twin/persistentvolumes/v1 >/dev/null
ctl "${ports[$cloud]}" del $twin/persistentvolumes/v2 >/dev/null
put $cloud $twin/persistentvolumes/v3 "" '"deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["protection"],'
ctl "${ports[$cloud]}" del $twin/minions/till >/dev/null
at rome resume >/dev/null
once "other writes pass the held deletes" delivered held
once "all three volumes and the last node wait" waiting 4
once "the site still has them" has_keys rome /registry/ 9
once "the node's deletion is approved" at rome pending approve minions/till
check "the node is deleted" has_keys rome /registry/minions/ 0
for volume in v1 v2 v3; do at rome pending reject "persistentvolumes/$volume" >/dev/null; done
check "rejected deletes are undone in the twin" has_keys $cloud $twin/persistentvolumes/ 3

# --- purge ---------------------------------------------------------------------------------------------------------------
python3 "$here/put.py" "${ports[rome]}" 1 70 1
check "the twin has more keys than one batch" has_keys $cloud $twin/configmaps/ 72
put rome /registry/configmaps/shop/a "" '"note":"purged-plaintext",'
check "the twin has a recognizable value" twin_has_plaintext
enrol bonn
serve bonn
put bonn /registry/configmaps/shop/a
check "another site is connected" has_keys $cloud /sites/bonn/registry/configmaps/ 1
stop bonn # The hub now keeps its log for this site.
put $cloud /sites/rome2/registry/configmaps/shop/a
once "a dry run counts" ask hub '.["dry-run"] and .keys >= 78 and .records > 0' site remove rome --purge --dry-run
once "and removes nothing" delivered dry
once "a connected site is purged" ask hub '(.["dry-run"] | not) and .keys >= 78' site remove rome --purge
once "its keys are gone" has_keys $cloud /sites/rome/ 0
once "its Site object is gone" has_keys hub /registry/kedge.dev/sites/rome 0
once "the keys of a site with a longer name stay" has_keys $cloud /sites/rome2/ 1
once "the hub is compacted and defragmented" shrink_hub
once "no file of the hub has a purged value" fails grep -rqa purged-plaintext "$work/hub"
stop hub rome
start_hub
put $cloud /sites/bonn/registry/configmaps/shop/b
serve bonn
check "a site that was away catches up" has_keys bonn /registry/configmaps/ 2
once "the hub's new file is no copy" fails grep -q "was copied" "$work/hub.log"
once "after a restart nothing is left to purge" ask hub '.keys == 0 and .records == 0' site remove rome --purge
once "an unknown site is an error" fails at hub site remove paris --purge
enrol rome
serve rome
check "a purged site that joins again uploads its objects" has_keys $cloud $twin/configmaps/ 72
once "it gets new writes" delivered purged
once "and has lost nothing" has_keys rome /registry/ 78
finish
