#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# admission.sh : a hub on etcd queues new sites. Stalled sites do not block the queue, a site of the previous release
# gets through it, and a site that comes from another hub skips it. The stalled sites are simulated
# (tests/bench/fleet.c), and etcd denies the hub's writes of their objects.
# Ends with "N passed, N failed"; exit 77 = etcd or the previous release cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"
old_kedge=$("$root/tests/upgrade/build.sh") || exit
sites=200 objects=3 patience=300

as_root() { ctl "${ports[etcd]}" --user root:secret "$@"; }
admin() { as_root "$@" >/dev/null 2>&1 || die "etcdctl $* failed"; }
hub_on_etcd() { with_password hub_start "$1" --sync-etcd "127.0.0.1:${ports[etcd]}"; }
simulated() { # COMMAND...
	local answer
	echo "$*" >&"${fleet[1]}" && read -r answer <&"${fleet[0]}" && echo "$answer"
}
are_in_sync() { [ "$(simulated state)" = "linked $sites even $1" ]; } # COUNT
has_queue() { curl -sf "$(url_of hub)/metrics" | grep '^kedge_hub_etcd_queued_sites [1-9]'; }
was_queued() { grep queued "$work/hub.log" | grep -F "\"$1\""; } # SITE
has_distinct_revisions() {
	as_root get --prefix /sites/s --keys-only -w json | holds "[.kvs[].mod_revision] | unique | length == $sites * $objects"
}

servers_begin
etcd_start etcd "$etcd_bin" --bcrypt-cost 4
admin user add root:secret
admin user grant-role root root
admin role add hub
admin role grant-permission hub read /sites /sitet
for allowed in /sites. /sites/known/ /sites/older/; do admin role grant-permission hub readwrite --prefix "$allowed"; done
admin user add kedge:secret
admin user grant-role kedge hub
admin auth enable

hub_on_etcd other
ports[hub-sync]=${ports[other-sync]}
mkdir "$work/scratch"
coproc fleet {
	exec "${kedge%/*}/tests/bench/fleet" "$work/other" "$work/scratch" "$sites" "127.0.0.1:${ports[hub-sync]}" \
		2>"$work/fleet.log"
}
echo "${fleet_PID:?}" >"$work/fleet.pid"
disown "$fleet_PID"
read -r _ <&"${fleet[0]}" || die "the simulated sites do not start"
simulated put "$objects" 100 >/dev/null
site_start known other
check "a site is in sync with the other hub" is_even known
stop known other
# The other hub gives up its address, but its last site must not become an orphan, which any hub would take over.
head=$(as_root get /sites.sync/known/head --print-value-only)
admin put "/sites.hub/live/${head##* }" '{"sites":[]}'
hub_on_etcd hub
until_true "$patience" ask hub '.etcd == "good"' status || die "the hub cannot use its etcd"
at hub site add older --address "127.0.0.1:${ports[hub-sync]}" >"$work/older.token" 2>/dev/null
kedge=$old_kedge until_true "$patience" site_join older hub || die "the site of the previous release cannot join"

simulated dial >/dev/null
check "new sites wait in a queue" has_queue
serve known
kedge=$old_kedge serve older
name=older site one a=1
for name in known older; do check "the site $name gets in sync" is_even "$name"; done
check "the site of the other hub has skipped the queue" eval '! was_queued known'
check "the queue becomes empty" metric_is hub kedge_hub_etcd_queued_sites 0
check "the simulated sites are still stalled" are_in_sync 0

admin role grant-permission hub readwrite /sites /sitet
check "sites that have lost their slots get in sync" are_in_sync "$sites"
check "each object has its own resource version" has_distinct_revisions
finish
