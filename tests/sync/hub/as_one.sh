#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# as_one.sh : two hubs on one etcd act as one. A pause or resume at either hub binds both, a query names the hub that
# can answer it, and a partial answer says that it is partial.
# Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../../lib/checks.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"

soon() { within 45 "$@"; }

# ask NAME COMMAND... : the answer, or the error, is left in $work/answer.
ask() { "$kedge" "${@:2}" --data-dir "$work/$1" --output json >"$work/answer" 2>&1; }
answer_has() { jq -en "input | $1" "$work/answer" >/dev/null || { cat "$work/answer" && false; }; }
# answers NAME FILTER COMMAND...
answers() { ask "$1" "${@:3}" && answer_has "$2"; }
# is_partial NAME FILTER COMMAND... : both forms fail, and the JSON is still on standard output.
is_partial() {
	"$kedge" "${@:3}" --data-dir "$work/$1" >"$work/answer"
	[ $? = 1 ] || return
	"$kedge" "${@:3}" --data-dir "$work/$1" --output json >"$work/answer"
	[ $? = 1 ] && answer_has ".complete == false and $2"
}
# refuses NAME STATUS TEXT COMMAND...
refuses() {
	ask "$1" "${@:4}"
	[ $? = "$2" ] && answer_has ".error | contains(\"$3\")"
}
row() { answers "$1" ".sites[] | select(.site == \"$2\") | $3" status; }
signal() { kill "-$1" "$(cat "$work/$2.pid")"; }
at_site() { "${bare[@]}" "$etcd_bin/etcdctl" --endpoints "127.0.0.1:${site_ports[berlin]}" "$@"; }
object() { echo "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"$1\",\"namespace\":\"shop\",\"uid\":\"$1\"}}"; }
key=/registry/configmaps/shop
cloud_put() { "${etcdctl[@]}" put "/sites/berlin$key/$1" "$(object "$1")" >/dev/null; }
site_has() { [ -n "$(at_site get "$key/$1" --keys-only)" ]; }
cloud_has() { [ -n "$("${etcdctl[@]}" get "/sites/berlin$key/$1" --keys-only)" ]; }
is_stored() { "${etcdctl[@]}" get /sites.hub/pauses --print-value-only | jq -en "input | $1"; }
page_has() { curl -sf "${pages[$1]}/status.json" >"$work/answer" && answer_has "$2"; }
output_of() { "$kedge" "${@:2}" --data-dir "$work/$1" 2>&1; } # HUB COMMAND...
is_refused() { answers berlin '.hub | contains("paused")' status; }

# Sets `serving` to the hub that berlin is in sync with, and `other` to the other hub.
find_hubs() {
	serving=hub0 other=hub1
	row hub0 berlin '.state == "even"' && return
	serving=hub1 other=hub0
	row hub1 berlin '.state == "even"'
}
is_settled() { find_hubs && row $other berlin '.hub and .status == "in sync"'; }

hubs_begin
declare -A pages=([hub0]=http://127.0.0.1:$(free_port) [hub1]=http://127.0.0.1:$(free_port))
for i in 0 1; do
	hub_flags=(--listen-admin-urls "${pages[hub$i]}")
	hub_start "$i"
	is_up "${client_ports[$i]}"
done
hub_flags=()
site_add berlin
"$kedge" site add oslo --data-dir "$work/hub0" >/dev/null 2>&1
site_start berlin
soon is_settled || die "the hubs do not both report the site: $(cat "$work/answer")"

# Queries.
ask $serving status
name=$(jq -r .hub "$work/answer")
for command in "conflicts list" "pending list" "pending approve --all" "diff --peer" token "wait configmaps/shop/a"; do
	# shellcheck disable=SC2086 # several words
	check "$command names the hub that can answer" refuses $other 1 "$name" $command --site berlin
done
for command in "conflicts list" "pending list" peers; do
	# shellcheck disable=SC2086
	check "$command says that it is partial" is_partial $other ".\"other-hubs\"[0].hub == \"$name\"" $command
	# shellcheck disable=SC2086
	check "$command is complete where all joined sites are" answers $serving '.complete' $command
done
check "an unknown site is a usage error" refuses $other 2 paris conflicts list --site paris
check "a decision needs --site, although the hub serves only one site" refuses $serving 2 --site pending approve --all
check "status is complete" answers $other .complete status
check "the status page counts a site at the other hub as connected" soon page_has $other '."sites-linked" == 1'
check "a change of a site gives no warning" omits warning output_of $other site set oslo --namespaces changed
"${etcdctl[@]}" get /sites.hub/list --print-value-only >"$work/answer"
check "the change is in the etcd when the command returns" grep changed "$work/answer"

# One of the three members is the leader.
epoch() { "${etcdctl[@]}" get /sites.hub/epoch --print-value-only; }
before=$(epoch)
for i in 0 1 2; do
	end_process "$work/m$i.pid" KILL
	soon cloud_put "failover-$i"
	member_start "$i"
	check "a write arrives after a failover" soon site_has "failover-$i"
	soon "${etcdctl[@]}" endpoint health
done
check "a failover of etcd is no restore" [ "$(epoch)" = "${before:-no epoch}" ]
soon is_settled

# The hub that serves the site is frozen, so it cannot take part in the pause.
signal STOP $serving
check "the other hub pauses the site" ask $other pause --site berlin
cloud_put risky
at_site put $key/local "$(object local)" >/dev/null
signal CONT $serving
check "the site is refused" soon is_refused
for hub in hub0 hub1; do
	check "$hub shows the pause" soon row $hub berlin '.paused and .status == "paused" and .state == "not linked"'
done
check "nothing has reached the site" prints_nothing at_site get "$key/risky"
check "nothing has reached the cloud" prints_nothing "${etcdctl[@]}" get "/sites/berlin$key/local"

"${etcdctl[@]}" del /sites.hub/pauses >/dev/null
check "the hubs write back a pause that the etcd has lost" soon is_stored '.berlin > 0'

# The hub that did not pause comes back without its data directory, and resumes.
end_process "$work/$serving.pid" KILL
find "$work/$serving/sync" -name 'paused.*' -delete
hub_start "${serving#hub}"
check "a hub learns of the pause from the etcd" soon row $serving berlin .paused
check "resume --hold works at a hub that does not serve the site" ask $serving resume --hold --site berlin
end_process "$work/$serving.pid" KILL
check "the hold binds the other hub" soon answers $other '.pending[0].key == "configmaps/shop/local"' pending list --site berlin
check "the held change is not in the cloud" prints_nothing "${etcdctl[@]}" get "/sites/berlin$key/local"
check "the cloud's change reaches the site" soon site_has risky
check "the pause has ended" row $other berlin '.paused | not'
check "--hold needs a pause" refuses $other 1 --hold resume --hold --site berlin
check "a site that has never connected can be paused" soon ask $other pause --site oslo

# A pause file of release 0.3.0 is empty. The older one here was superseded by the resume.
touch -d '1 hour ago' "$work/$serving/sync/paused.berlin"
touch "$work/$serving/sync/paused.paris"
echo 'profile: twin' >"$work/rules.yaml"
hub_flags=(--sync-rules "$work/rules.yaml")
hub_start "${serving#hub}"
check "pause files move into the etcd, unless superseded" soon is_stored '.paris > 0 and .berlin < 0 and .oslo > 0'
check "different rule files are reported" soon answers $serving '."rules-differ"' status

# The site reconnects when it has renewed its certificate, and may then choose either hub.
counts_pending_elsewhere() { find_hubs && is_partial $other '."other-hubs"[0].held == 1' pending list; }
check "a partial list counts what is pending elsewhere" soon counts_pending_elsewhere

for i in 0 1 2; do end_process "$work/m$i.pid" KILL; done
check "without the etcd, status is not complete" soon answers $serving '.complete == false' status
check "without the etcd, a list is not complete" is_partial $serving true pending list --site berlin
check "without the etcd, a pause fails" refuses $serving 1 "" pause --site berlin
check "without the etcd, a removal fails" fails output_of $serving site remove oslo
check "the failed pause is not in force" row $serving berlin '.paused | not'

finish
