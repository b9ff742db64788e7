#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# move.sh : a hub with its own database moves into an etcd and back, while its site is away. What waited for the site,
# and what both wrote apart, is there each time. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../../lib/checks.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"
patience=40

object() { # NAME FIELD
	printf '{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"%s","namespace":"shop","uid":"u%s"},"data":{"k":"%s"}}' "$1" "$1" "$2"
}
at() { "${bare[@]}" "$etcd_bin/etcdctl" --endpoints "$1" "${@:2}"; }
site() { at "127.0.0.1:${site_ports[berlin]}" "$@"; }
hub() { at "127.0.0.1:${client_ports[0]}" "$@"; }
key=registry/configmaps/shop
has() { [ "$("$1" get "$2" --print-value-only)" = "$(object "${2##*/}" "$3")" ]; }
has_no() { prints_nothing "$1" get "$2" --keys-only; }
is_paused() { "$kedge" status --data-dir "$work/hub0" --output json | jq -en 'input | .sites[] | select(.site == "berlin") | .paused'; }
resume() { "$kedge" resume --site berlin --data-dir "$work/hub0"; }
own_hub() { serve hub0 "${client_ports[0]}" --sync-listen "127.0.0.1:${hub_ports[0]}"; }

hubs_begin
own_hub
is_up "${client_ports[0]}"
site_add berlin
site_start berlin
for i in 1 2 3 4; do site put "/$key/c$i" "$(object "c$i" first)" >/dev/null; done
check "the hub has what the site wrote" has hub "/sites/berlin/$key/c4" first
# Two large objects of one name make a record that exceeds etcd's request limit together with the object.
large_at() { python3 "$here/large.py" "$@"; }
has_conflict() { "$kedge" conflicts list --data-dir "$work/hub0" --site berlin 2>&1 | grep large >/dev/null; }
"$kedge" pause --site berlin --data-dir "$work/hub0" >/dev/null
large_at "${client_ports[0]}" "/sites/berlin/$key/large" a=@1000000
large_at "${site_ports[berlin]}" "/$key/large" a=@1000000
resume >/dev/null
check "two large objects of one name conflict" has_conflict
is_refused_name() { ! "$kedge" site add "$1" --data-dir "$work/hub0" >"$work/name" 2>&1 && grep -q "invalid site name" "$work/name"; }
check "a name that collides with the hub's records is refused" is_refused_name peer
end_process "$work/berlin.pid" TERM
hub put "/sites/berlin/$key/c1" "$(object c1 cloud)" >/dev/null
hub put "/sites/berlin/$key/c2" "$(object c2 cloud)" >/dev/null
hub del "/sites/berlin/$key/c3" >/dev/null
hub put "/sites.fleet/$key/f" "$(object f desired)" >/dev/null
"$kedge" pause --site berlin --data-dir "$work/hub0" >/dev/null
end_process "$work/hub0.pid" TERM

# --- into the etcd ----------------------------------------------------------------------------------------------------
once "its sites go into the etcd" "$kedge" export --sites --data-dir "$work/hub0" --endpoints "$(members_endpoints)"
cp -r "$work/hub0/sync/ca.pem" "$work/ca.pem"
mv "$work/hub0" "$work/old"
serve hub0 "${client_ports[0]}" --sync-listen "127.0.0.1:${hub_ports[0]}" --sync-etcd "$(members_endpoints)" --sync-ca "$work/ca.pem"
is_up "${client_ports[0]}"
check "the pause has moved into the etcd" is_paused
check "the site can be resumed" resume
serve berlin "${site_ports[berlin]}"
is_up "${site_ports[berlin]}"
cloud() { "${etcdctl[@]}" "$@"; }
check "the keys of the fleet have moved" has cloud "/sites.fleet/$key/f" desired
check "what the site had yet to hear comes" has site "/$key/c2" cloud
check "a delete, too" has_no site "/$key/c3"
check "the conflict of the large objects has moved" has_conflict
site put "/$key/c4" "$(object c4 later)" >/dev/null
check "and what it writes goes there" has cloud "/sites/berlin/$key/c4" later

# --- and back ---------------------------------------------------------------------------------------------------------
head() { cloud get /sites.sync/berlin/head --print-value-only; }
# COMMAND... : once the hub has taken it in.
seen() {
	local before
	before=$(head)
	"$@" >/dev/null
	until_true 40 moved_from "$before"
}
moved_from() { prints_other "$1" head; }
import() { "$kedge" import --sites --data-dir "$work/hub0" --endpoints "$(members_endpoints)" --sync-ca "$work/ca.pem"; }
refused() { ! import >"$work/refusal" 2>&1 && cat "$work/refusal" && grep -q " /sites/berlin/$key/c2" "$work/refusal"; }

end_process "$work/berlin.pid" TERM
seen cloud put "/sites/berlin/$key/c2" "$(object c2 alone)"
seen cloud del "/sites/berlin/$key/c1"
"$kedge" pause --site berlin --data-dir "$work/hub0" >/dev/null
end_process "$work/hub0.pid" TERM
rm -rf "$work/hub0"
cloud put "/sites/berlin/$key/c2" "$(object c2 unseen)" >/dev/null
once "what no hub has seen is named" refused
cloud put "/sites/berlin/$key/c2" "$(object c2 alone)" >/dev/null
once "they come back into a folder" import
own_hub
is_up "${client_ports[0]}"
check "the pause has moved back" is_paused
check "so have the keys of the fleet" has hub "/sites.fleet/$key/f" desired
check "the site can be resumed" resume
serve berlin "${site_ports[berlin]}"
check "what the site had yet to hear comes" has site "/$key/c2" alone
check "a delete, too" has_no site "/$key/c1"
site put "/$key/c4" "$(object c4 last)" >/dev/null
check "and the site goes on" has hub "/sites/berlin/$key/c4" last

finish
