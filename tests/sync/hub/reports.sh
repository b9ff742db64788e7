#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# reports.sh : what hubs and sites report about refusals, duplicates, dry runs, and the sites of another hub.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

has_condition() { # SERVER CONDITION: in `status` and on the page
	local filter="any(.. | objects; .condition == \"$2\" and (.do | contains(\"kedge \")))"
	ask "$1" ".\"needs-operator\" and $filter" status && fails at "$1" status --check &&
		curl -sf "http://127.0.0.1:${ports[$1-page]}/status.json" | holds "$filter"
}
put() { # SITE NAMESPACE
	ctl "${ports[$1]}" put "/registry/configmaps/$2/a" \
		"{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"a\",\"uid\":\"$2\"}}" >/dev/null
}
excludes() { ask "$1" ".\"excluded-keys\" == $4" site set "$2" --namespaces "$3" --dry-run; } # HUB SITE LIST COUNT
list_warnings() { { at "$1" site list >/dev/null; } 2>&1; }
list_warns() { [ -n "$(list_warnings "$1")" ]; }
etcd_is_empty() { ctl "${ports[etcd]}" get --prefix / -w json | holds '.header.revision == 1'; }

servers_begin
etcd_start etcd "$etcd_bin"

# --- a hub with its own database -----------------------------------------------------------------------------------------
hub_start own
site_start oslo own
for namespace in shop bank yard; do put oslo $namespace; done
check "a dry run of site set counts the objects to delete" excludes own oslo shop 2
check "and none for all namespaces" excludes own oslo '*' 0
check "and changes nothing" ask own '.[0].namespaces == ""' site list
check "and refuses an invalid list" fails at own site set oslo --namespaces 'a b' --dry-run
check "the list of such a hub is never stale" prints_nothing list_warnings own

at own pause --site oslo >/dev/null
check "a paused hub refuses the site" ask oslo '."failed-step" == "admission"' status
check "diff at a hub advises --site" mentions own 'kedge pause --site oslo' diff --site oslo
check "diff at a site does not" mentions oslo 'kedge pause`' diff
ctl "${ports[oslo]}" put $prefix/plain site >/dev/null
ctl "${ports[own]}" put /sites/oslo$prefix/plain hub >/dev/null
check "a pause is no permanent refusal" ask oslo 'all(.problems[]; .condition == null)' status
at own resume --site oslo >/dev/null
check "a value without a uid conflicts as a whole" ask oslo '.columns[0].note' conflicts show $prefix/plain

end_process "$work/oslo.pid" TERM
cp -a "$work/oslo" "$work/copy"
serve oslo
check "the site is in sync" is_even oslo
check "and needs no operator" at oslo status --check
serve copy
check "a duplicate reports that it is refused" has_condition copy refused
check "the hub reports the duplicate" has_condition own duplicate
check "the original needs no operator" at oslo status --check
end_process "$work/copy.pid" TERM

end_process "$work/own.pid" TERM
check "a dry run of export --sites counts" ask own '."dry-run" and .sites == 1 and .keys >= 4 and ."existing-keys" == 0' \
	export --sites --dry-run --endpoints "127.0.0.1:${ports[etcd]}"
check "and writes nothing" etcd_is_empty
hub_start own
at own site remove oslo >/dev/null
check "a removed site reports that it is refused" has_condition oslo refused
end_process "$work/oslo.pid" TERM
end_process "$work/own.pid" TERM

# --- two hubs on an etcd -------------------------------------------------------------------------------------------------
for hub in one two; do hub_start $hub --sync-etcd "127.0.0.1:${ports[etcd]}"; done
site_start rome one
for namespace in shop bank; do put rome $namespace; done
for hub in one two; do check "hub $hub has the Site object" site_state_is $hub rome InSync; done
check "any hub counts the objects to delete" excludes two rome shop 1
check "a current list has no warning" prints_nothing list_warnings two
check "the other hub takes the site over to pause it" at two pause --site rome
for hub in one two; do check "hub $hub shows the pause" site_state_is $hub rome Paused; done
check "the site is purged" at two site remove rome --purge
check "the other hub shows the removal" site_state_is one rome Removed
check "the purge ends the pause" eval 'raw "${ports[etcd]}" /sites.hub/pauses | holds ".rome < 0"'
at one site add paris --address 127.0.0.1:1 >/dev/null 2>&1
check "a site that no hub serves has a Site object" site_state_is two paris Invited
check "the purged object stays deleted" prints_nothing raw "${ports[two]}" /registry/kedge.dev/sites/rome
end_process "$work/one.pid" TERM
check "a stopped hub warns that its list may be stale" list_warns one
end_process "$work/etcd.pid" KILL
check "so does a hub without its etcd" list_warns two
check "and its Site objects say Unknown" site_state_is two paris Unknown
finish
