#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# restored_twice.sh : the hub's etcd is restored twice from one snapshot. An object that the site received only after the
# snapshot, and that was then deleted, stays deleted.
# Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
etcdutl=$("$here/../../kube/build-etcdutl.sh" | tail -n 1)
[ -n "$etcdutl" ] || exit "$SKIPPED"
# shellcheck source=tests/sync/hub/one_etcd.sh
. "$here/one_etcd.sh"

shop=/registry/configmaps/shop
is_stamped() { has_keys etcd "/sites.sync/rome/k$1" 1; } # KEY

etcd_start etcd "$etcd_bin"
hub_on_etcd
enrol rome
serve rome
put rome $shop/local first
check "the site syncs" shows etcd /sites/rome$shop/local first
kill -STOP "$(cat "$work/rome.pid")"
put etcd /sites/rome$shop/gone first
check "the hub takes an object that the site cannot acknowledge" is_stamped $shop/gone
ctl "${ports[etcd]}" snapshot save "$work/snapshot" >/dev/null 2>&1 || die "cannot save a snapshot"
kill -CONT "$(cat "$work/rome.pid")"
check "the site receives the object" shows rome $shop/gone first
ctl "${ports[etcd]}" del /sites/rome$shop/gone >/dev/null
check "the site deletes the object" has_keys rome $shop/gone 0

for round in 1 2; do
	put etcd /sites/rome$shop/before-$round first
	check "restore $round: the site receives a later object" shows rome $shop/before-$round first
	stop hub etcd
	restore_etcd "$etcdutl" $((round * 1000000000))
	hub_on_etcd
	check "restore $round: the later object returns to the hub" shows etcd /sites/rome$shop/before-$round first
	put etcd /sites/rome$shop/after-$round first
	check "restore $round: the site syncs" shows rome $shop/after-$round first
	once "restore $round: the object stays deleted at the site" has_keys rome $shop/gone 0
	check "restore $round: the object is deleted at the hub" has_keys etcd /sites/rome$shop/gone 0
done
finish
