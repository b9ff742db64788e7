#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# restored.sh : the hub's etcd is restored from a snapshot, and the hub starts with an empty data directory. A site that
# was removed since stays out, one that joined since comes back, and a value that lost a conflict is still in a journal.
# Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
etcdutl=$("$here/../../kube/build-etcdutl.sh" | tail -n 1)
[ -n "$etcdutl" ] || exit "$SKIPPED"
# shellcheck source=tests/sync/hub/one_etcd.sh
. "$here/one_etcd.sh"

prices=/registry/configmaps/shop/prices
stock=/registry/configmaps/shop/stock
listed() { ask hub "any(.. | objects; .name? == \"$1\" and $2)" site list; } # NAME CONDITION
keeps_value() { # KEY VALUE
	ask oslo "[.closed[]? | select(tostring | contains(\"$2\"))] | length == 1" conflicts show "${1#/registry/}" --full
}

etcd_start etcd "$etcd_bin"
hub_on_etcd
enrol rome
serve rome
check "the first site syncs" is_even rome
check "an etcd that was not restored raises no alert" metric_is hub kedge_hub_etcd_restored 0
ctl "${ports[etcd]}" snapshot save "$work/snapshot" >/dev/null 2>&1 || die "cannot save a snapshot"

enrol oslo --namespaces shop
serve oslo
put etcd /sites/oslo$prices first
check "the second site syncs" shows oslo $prices first
at hub site remove rome >/dev/null
check "the connected site stores the removal" test -s "$work/oslo/sync/revocations"

# The site's value loses a conflict, and the cloud overwrites the winner.
at oslo pause >/dev/null
check "the site is paused" ask oslo '.peers[0].state == "not linked"' status
put oslo $prices of-the-site
put etcd /sites/oslo$prices second
at oslo resume >/dev/null
check "there is a conflict" ask hub 'any(.conflicts[]; .state == "open")' conflicts list
put etcd /sites/oslo$prices third
check "the site gets the last value" shows oslo $prices third

# The cloud's value loses a conflict, and the cloud overwrites the winner.
put oslo $stock first
check "the hub gets the site's key" shows etcd /sites/oslo$stock first
at oslo pause >/dev/null
check "the site is paused again" ask oslo '.peers[0].state == "not linked"' status
put etcd /sites/oslo$stock of-the-cloud
put oslo $stock second
at oslo resume >/dev/null
check "the site has both values" ask oslo 'any(.conflicts[]; .state == "open")' conflicts list
check "the site's value wins" shows etcd /sites/oslo$stock second
put etcd /sites/oslo$stock third
check "the site gets the cloud's last value" shows oslo $stock third

stop hub rome oslo etcd
rm -rf "$work/hub"
restore_etcd "$etcdutl" 1000000000
put etcd /sites/rome/registry/secrets/shop/new
began=$SECONDS
hub_on_etcd
# The hub waits only briefly for the site that knows of the removal, so the sites start before any check.
serve rome
serve oslo
check "the restore is noticed" ask hub '.["etcd-restored"]' status
check "and raises the alert" metric_is hub kedge_hub_etcd_restored 1
check "the removed site is removed again" listed rome '.state == "removed"'
took=$((SECONDS - began))
check "the newer site syncs again" shows etcd /sites/oslo$prices third
once "with the namespaces that it had" listed oslo '(.namespaces | tostring | contains("shop"))'
if [ $took -lt 14 ]; then
	once "the removed site did not get the new Secret" has_keys rome /registry/secrets/ 0
else
	say "the removal took $took s, so the quarantine of 15 s may have ended; the Secret is not checked"
fi
once "the overruled value is in its writer's journal" keeps_value $prices of-the-site
once "the cloud's overruled value is in the site's journal" keeps_value $stock of-the-cloud
once "the operator confirms the restore" at hub site confirm-restore
check "that ends the alert" metric_is hub kedge_hub_etcd_restored 0
finish
