#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# decisions.sh [SCENARIO...] : a hub shows what its site holds, and its operator decides. The scenarios are restart,
# failover (a pair) and takeover (hubs on etcd).
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"
patience=120

lists() { ask "$1" "any(.\"held-at-sites\"[]; $2)" pending list --site "$name"; }                   # HUB FILTER
has_outcome() { ask "$1" "any(.decisions[]; .outcome == \"$2\" and .applied == $3)" pending list; } # HUB OUTCOME COUNT
is_audited() { [ "$(grep -F "\"verb\":\"$2\"" "$work/$1.log" | grep -c '"result":"done"')" = 1 ]; } # SERVER VERB

decide() { # HUB approve|reject KEY: runs the command that the list prints
	local words
	read -ra words < <(at "$1" pending list --site "$name" --output json |
		jq -r --arg key "$3" '."held-at-sites"[] | select(.key == $key).do' | grep -o "pending $2 [^\`]*") &&
		at "$1" "${words[@]}"
}

join_both() { # HUB HUB: the site knows both addresses
	[ -s "$work/$name.token" ] ||
		at "$1" site add "$name" --address "127.0.0.1:${ports[$1-sync]}" --address "127.0.0.1:${ports[$2-sync]}" >"$work/$name.token"
	site_join "$name" "$1"
}

delete_namespace() { # STORE NAMESPACE
	ctl "${ports[$name]}" put "/registry/pods/$2/a" a >/dev/null
	ctl "${ports[$name]}" put "/registry/namespaces/$2" a >/dev/null
	check "$name: the twin has the namespace" has_keys "$1" "/sites/$name/registry/namespaces/$2" 1
	ctl "${ports[$1]}" del "/sites/$name/registry/namespaces/$2" >/dev/null
}

decide_offline() { # HUB STORE: leaves two decisions for a stopped site
	python3 "$here/put.py" "${ports[$name]}" 1 3000 1
	delete_namespace "$2" bank
	check "$name: the twin has all objects" has_keys "$2" "/sites/$name$prefix" 3000
	ctl "${ports[$2]}" del --prefix "/sites/$name$prefix" >/dev/null
	check "$name: a mass deletion is one entry" lists "$1" '.count == 2250 and .reason == "mass-deletion"'
	check "$name: the status names the oldest change" mentions "$1" namespaces/bank status
	crash "$name"
	check "$name: the report is marked as stale" lists "$1" .stale
	check "$name: an approval is stored" decide "$1" approve configmaps/shop/
	check "$name: a rejection is stored" decide "$1" reject namespaces/bank
}

expect_delivery() { # HUB STORE
	check "$name: the report has survived" lists "$1" '.count == 2250 and .stale and .reported'
	check "$name: so has the metric" metric_is "$1" \
		"kedge_site_pending_changes{site=\"$name\",key=\"namespaces/bank\",reason=\"cascading-deletion\"}" 2251
	check "$name: the decisions wait" has_outcome "$1" waiting 0
	serve "$name" --sync-hub-decisions
	check "$name: the approval is applied" has_outcome "$1" applied 2250
	check "$name: the objects are deleted" has_keys "$name" "$prefix" 0
	check "$name: the rejection restores the twin" has_keys "$2" "/sites/$name/registry/namespaces/bank" 1
	for each in "$1" "$name"; do
		check "$each: the approval is audited" is_audited "$each" "hub approve"
		check "$each: the rejection is audited" is_audited "$each" "hub reject"
	done
	check "$name: the problem ends" ask "$1" 'all(.problems[]; .alert != "KedgeSiteHoldsChanges")' status
}

restart() {
	name=oslo
	hub_start own
	site_start $name own --sync-hub-decisions
	decide_offline own own
	crash own
	hub_start own
	expect_delivery own own

	crash $name
	serve $name
	delete_namespace own $'<b>"\e[2J'
	check "decisions are off by default" lists own '."hub-may-decide" == false and (.do | contains("sync-hub-decisions"))'
	check "the hub needs an operator" fails at own status --check
	check "a key cannot break a metric" metric_is own \
		"kedge_site_pending_changes{site=\"oslo\",key=\"namespaces/<b>'?[2J\",reason=\"cascading-deletion\"}" 1
	check "or the page" grep -F 'namespaces/&lt;b&gt;' <(curl -sf "http://127.0.0.1:${ports[own-page]}/")
	crash own $name
}

failover() {
	name=bern
	pair_create left right
	hub_start left
	hub_start right
	check "the pair has formed" ask right '.role == "follows"' pair status
	check "the site joins" join_both left right
	serve $name --sync-hub-decisions
	check "the second member leads" at right pair switchover
	check "the first member follows" ask left '.role == "follows"' pair status
	decide_offline right right
	crash right
	expect_delivery left left
	crash left $name
}

takeover() {
	name=rome
	etcd_start etcd "$etcd_bin"
	reserve two-sync
	hub_start one --sync-etcd "127.0.0.1:${ports[etcd]}"
	check "the site joins" join_both one two
	serve $name --sync-hub-decisions
	decide_offline one etcd
	hub_start two --sync-etcd "127.0.0.1:${ports[etcd]}"
	check "the other hub names the change" mentions two namespaces/bank status
	crash one
	expect_delivery two etcd
	crash two etcd $name
}

servers_begin
[ $# -gt 0 ] || set -- restart failover takeover
for scenario; do "$scenario"; done
finish
