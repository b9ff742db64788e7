#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A hub with two sites; sync with one of them fails, as its file cannot be read. The other, the hub's clients and
# its next start go on as if nothing were; the site is named with its cause, and comes back when that is mended.
# Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" failed
needs_own_database "what cannot be read here is in the etcd there"
key=/registry/configmaps/default
site_add() { # NAME
	site_invite "$1"
	site_start "$1"
}
failures() { # of the log
	cat "$work"/hub/kedge.*.log | grep -c '"site":"berlin","error":".*witness'
}
has_failed() { # TIMES
	[ "$(failures)" -ge "$1" ]
}
is_failed() { # SITE
	status_of "$work/hub" | jq -en --arg site "$1" \
		'input | .sites[] | select(.site == $site) | .engine == "failed" and (.failure | test("witness"))' >/dev/null
}

hub_start
site_add berlin
site_add oslo
for site in berlin oslo; do
	check "$site is even" soon is_even $site
	put "$work/$site" $key/$site "of $site"
done
check "what a twin wrote is below its name" soon is_value "$work/hub" /sites/berlin$key/berlin "of berlin"

kedge_stop "$work/hub"
watermark=$work/hub/data/sync/witness.berlin
mv "$watermark" "$work/watermark"
mkdir "$watermark"
hub_start
check "the hub starts although a site's file cannot be read" soon is_failed berlin
check "the log has the site and the cause" soon has_failed 1
is_counted() {
	curl -s "$(endpoint_of "$work/hub")/metrics" | grep -x 'kedge_sync_engine_dead{site="berlin"} 1' >/dev/null
}
check "a metric says that it has no engine" soon is_counted
again=$(($(failures) + 1))
"$kedge" resume --site berlin --data-dir "$work/hub/data" >/dev/null
check "kedge resume tries it again" soon has_failed $again
put "$work/oslo" $key/oslo "again of oslo"
check "another twin goes on" soon is_value "$work/hub" /sites/oslo$key/oslo "again of oslo"
put "$work/hub" /sites/berlin$key/late "of the hub"
rmdir "$watermark"
mv "$work/watermark" "$watermark"
"$kedge" resume --site berlin --data-dir "$work/hub/data" >/dev/null
check "it comes back when that is mended" soon is_even berlin
check "... with what was written meanwhile" soon is_value "$work/berlin" $key/late "of the hub"

# The name is given to another site, and another engine has it then; the hub's clients write all the time. What they
# write is theirs field by field only while an engine stamps it: each row has a meta.
busy=/sites/berlin$key/busy
written() { # ROWS of it, all or those that nobody stamped
	sqlite3 "$work/hub/data/kedge.db" "SELECT count(*) FROM log WHERE CAST(key AS TEXT) = '$busy' $1"
}
write_on() {
	while [ ! -e "$work/enough" ]; do put "$work/hub" $busy "$RANDOM"; done
}
for _ in 1 2; do
	write_on &
	writers+=($!)
done
for _ in 1 2 3; do
	"$kedge" site remove berlin --data-dir "$work/hub/data" >/dev/null
	"$kedge" site add berlin --data-dir "$work/hub/data" >"$work/berlin.token" 2>/dev/null
	"$kedge" join --replace - --data-dir "$work/berlin/data" <"$work/berlin.token" >/dev/null
	kedge_stop "$work/berlin"
	kedge_start "$work/berlin"
	soon is_even berlin || break
done
touch "$work/enough"
wait "${writers[@]}"
check "a name can be given to another site again and again" soon is_even berlin
check "... while clients write there" [ "$(written '')" -gt 20 ]
check "... and each of their writes is stamped" [ "$(written 'AND meta IS NULL')" = 0 ]

# Below the name of a site that was removed, too, for it may be given anew.
"$kedge" site remove berlin --data-dir "$work/hub/data" >/dev/null
kedge_stop "$work/hub"
hub_start
put "$work/hub" $busy past
check "what is written below a removed site's name after a restart is stamped" [ "$(written 'AND meta IS NULL')" = 0 ]
is_forgotten() {
	omits 'kedge_sync_connected\{site="berlin"\}' curl -sf "$(endpoint_of "$work/hub")/metrics"
}
check "... and no figures are told of it" soon is_forgotten
put "$work/hub" $busy "long past"
check "... and it is stamped without an engine" [ "$(written 'AND meta IS NULL')" = 0 ]
"$kedge" site add berlin --data-dir "$work/hub/data" >"$work/berlin.token" 2>/dev/null
"$kedge" join --replace - --data-dir "$work/berlin/data" <"$work/berlin.token" >/dev/null
kedge_stop "$work/berlin"
kedge_start "$work/berlin"
check "the next site of that name takes over" soon is_even berlin
put "$work/hub" $busy "of now"
check "... and what is written goes on being stamped" [ "$(written 'AND meta IS NULL')" = 0 ]
check "... and reaches it" soon is_value "$work/berlin" $key/busy "of now"

# An engine that fails on a damaged record is started again.
has_died_twice() {
	[ "$(cat "$work"/hub/kedge.*.log | grep -c '"site":"oslo","error":".*the record of a peer')" -ge 2 ]
}
kedge_stop "$work/hub"
sqlite3 "$work/hub/data/kedge.db" \
	"UPDATE state SET value = x'00', crc = NULL WHERE CAST(name AS TEXT) GLOB '*oslo*/peer/*'"
hub_start
check "an engine that has failed on a record is tried again" soon has_died_twice
checks_end
