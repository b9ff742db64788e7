#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh : `kedge get` without Kubernetes. It runs queries.py on kedge and on etcd, and then reads a real site through
# both kinds of hub. Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/../../sync/hub
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

queries() { # SERVER
	local good bad
	"$here/../../fleet/query/queries.py" "$kedge" "${ports[$1]}" >"$work/queries" 2>&1
	read -r good _ bad _ < <(grep -E '^[0-9]+ passed, [0-9]+ failed$' "$work/queries")
	[ "${bad:-1}" = 0 ] || { say "on $1:" && cat "$work/queries" >&2; }
	passed=$((passed + ${good:-0})) failed=$((failed + ${bad:-1}))
	end_process "$work/$1.pid" KILL
}
shows() { # STORE FILTER
	"${bare[@]}" "$kedge" get configmaps -n shop --endpoints "127.0.0.1:${ports[$1]}" -o json | holds "$2"
}
site_is() { # STORE STATE READY
	"${bare[@]}" "$kedge" get sites --endpoints "127.0.0.1:${ports[$1]}" -o json |
		holds "[.link, (.object.status | .state, .conditions[0].status)] == [\"$2\", \"$2\", \"$3\"]"
}
is_quiet() { # STORE
	local get=("${bare[@]}" "$kedge" get -n shop --endpoints "127.0.0.1:${ports[$1]}")
	[[ $("${get[@]}" configmaps 2>/dev/null) == *' InSync '* ]] && "${get[@]}" pods -o json &>"$work/pods" &&
		[ ! -s "$work/pods" ]
}
# is_unknown_when_outdated HUB SITE: sets the time in the Site object back, as if the hub could no longer write it.
is_unknown_when_outdated() {
	local key=/registry/kedge.dev/sites/$2 object status
	object=$(ctl "${ports[$1]}" get "$key" --print-value-only)
	jq -cj '.status.lastSyncTime = (now - 3600 | todate)' <<<"$object" | ctl "${ports[$1]}" put "$key" >/dev/null
	site_is "$1" Unknown False
	status=$?
	ctl "${ports[$1]}" put "$key" "$object" >/dev/null
	return $status
}
restore() { "$kedge" snapshot restore "$work/$1.snapshot" --data-dir "$work/$2" >/dev/null; } # STORE COPY
# check_copy COPY: does not retry, because the first answer must be right. Stops the server.
check_copy() {
	once "$1 has the objects, but not in sync" shows "$1" '.link == "Unknown" and .object.metadata.name == "a"'
	once "the Site object of $1 is not ready" site_is "$1" Unknown False
	end_process "$work/$1.pid" KILL
}
exits() { # STATUS COMMAND...
	"${bare[@]}" "$kedge" "${@:2}"
	[ $? = "$1" ]
}
get_exits() { exits "$1" get "${@:3}" --endpoints "127.0.0.1:${ports[$2]}"; } # STATUS STORE WORD...
add_warns() { [ "$("$kedge" site add new --address 127.0.0.1:1 --data-dir "$work/$1" 2>&1 | grep -c 'not a hub')" = "$2" ]; }
# follows HUB COMMAND...: runs the first command that the answer suggests.
follows() {
	local words
	read -ra words < <("$kedge" "${@:2}" --data-dir "$work/$1" 2>&1 | grep -oP '(`|: )kedge \K[^`]*')
	[[ ${words[*]} == *--site* ]] && "$kedge" "${words[@]}" --data-dir "$work/$1"
}

servers_begin
etcdutl=$("$root/tests/kube/build-etcdutl.sh") || exit
serve plain --max-txn-ops 20
check "a server without sync has no list of peers" exits 1 peers --data-dir "$work/plain"
check "site add warns on a server that is not a hub" add_warns plain 1
ctl "${ports[plain]}" put /sites.fleet/rules 'profile: twin' >/dev/null
check "an empty fleet has a status" exits 0 fleet status --endpoints "127.0.0.1:${ports[plain]}"
check "but no saved copies for unknown names" exits 1 fleet status a --site b --replaced --endpoints "127.0.0.1:${ports[plain]}"
queries plain
etcd_start stock "$etcd_bin"
queries stock

etcd_start etcd "$etcd_bin"
printf 'profile: twin\ngates:\n  secrets: never\n' >"$work/rules.yaml"
rules=(--sync-rules "$work/rules.yaml")
hub_start own "${rules[@]}"
hub_start hosted "${rules[@]}" --sync-etcd "127.0.0.1:${ports[etcd]}"
site_start oslo own "${rules[@]}"
site_start rome hosted "${rules[@]}"
for name in oslo rome; do
	ctl "${ports[$name]}" put $prefix/a '{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"a","uid":"1"}}' >/dev/null
done
check "a hub shows its site's object" shows own '.site == "oslo" and .link == "InSync" and .object.metadata.name == "a"'
check "so does a hub's etcd" shows etcd '.site == "rome" and .link == "InSync" and .object.metadata.name == "a"'
for store in own etcd; do check "a site in sync causes no warning at $store" is_quiet $store; done
check "an outdated Site object is not trusted" is_unknown_when_outdated own oslo
check "a current one is" site_is own InSync True
for store in own etcd; do
	ctl "${ports[$store]}" snapshot save "$work/$store.snapshot" &>/dev/null
	restore $store $store-in-kedge
	serve $store-in-kedge
	check_copy $store-in-kedge
	"$etcdutl" snapshot restore "$work/$store.snapshot" --data-dir "$work/$store-in-etcd" &>/dev/null
	etcd_start $store-in-etcd "$etcd_bin"
	check_copy $store-in-etcd
done
restore own other-hub
hub_start other-hub
check_copy other-hub
check "the client port of a hub on etcd lists the sites" site_is hosted InSync True
check "but a query of objects fails there" get_exits 1 hosted configmaps -n shop
for store in own etcd; do
	check "$store has no Pods" get_exits 0 $store pods -A
	check "$store cannot show what the rule file excludes" get_exits 1 $store secrets -A
done
for hub in own hosted; do check "site add does not warn at the hub $hub" add_warns $hub 0; done
for pair in own:oslo hosted:rome; do
	hub=${pair%:*} name=${pair#*:}
	check "the advice of an error works at $hub" follows "$hub" conflicts show configmaps/shop/none --site "$name"
done
check "conflicts of a site that has never synced are unknown" exits 1 conflicts list --site new --data-dir "$work/own"
for name in oslo rome; do end_process "$work/$name.pid" KILL; done
for store in own etcd; do check "$store has the age of a disconnected site" shows $store '.link == "Away" and ."last-sync"'; done
check "the advice of pause works with several sites" follows own pause --site oslo
check "also on etcd" follows hosted pause --site rome

pair_create first second
for member in first second; do hub_start $member; done
site_start paris first
for member in first second; do check "the $member member of a hub confirms its site" site_is $member InSync True; done
finish
