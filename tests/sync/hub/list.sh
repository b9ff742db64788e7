#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# list.sh : hubs over one etcd agree on who their sites are: though one was off, though the etcd was away, and while they get
# another CA. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../../lib/checks.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"
patience=30

refuses() { # WORDS COMMAND...
	! "${@:2}" >"$work/refusal" 2>&1 && cat "$work/refusal" && grep -q "$1" "$work/refusal"
}

at() { "$kedge" site "${@:2}" --data-dir "$work/$1"; }
token() { at "$1" "$2" "$3" --address "127.0.0.1:${hub_ports[0]}" --address "127.0.0.1:${hub_ports[1]}" 2>/dev/null; }
join() { "$kedge" join - --data-dir "$work/$1" <<<"$2"; }
# The site's state and its lines, by a list on standard input.
entry() { sed -n "/^site: $1\$/,/^\$/p"; }
in_etcd() { "${etcdctl[@]}" get /sites.hub/list --print-value-only | entry "$1" | grep "^state: $2" >/dev/null; }
in_hub() { entry "$2" <"$work/$1/sync/sites.txt" | grep "^state: $3" >/dev/null; }
says() { "$kedge" status --data-dir "$work/$1" 2>&1 | grep "$2" >/dev/null; }
start() {
	serve "hub$1" "${client_ports[$1]}" --sync-listen "127.0.0.1:${hub_ports[$1]}" --sync-etcd "$(members_endpoints)" \
		--sync-ca "$work/ca/sync/ca.pem"
	until_true 30 says "hub$1" 'etcd: *healthy' || die "hub$1 does not start: $(tail -n 3 "$work/hub$1.log")"
}
stop() { for name in "$@"; do end_process "$work/$name.pid" TERM; done; }

hubs_begin
mv "$work/hub0" "$work/ca"
start 0
start 1

# --- a hub that was off -------------------------------------------------------------------------------------------------
invitation=$(token hub0 add berlin)
token hub0 add paris >/dev/null
sleep 1.1 # the list has seconds
once "a site joins" join dead "$invitation"
check "the other hub hears of it" in_hub hub1 berlin joined
stop hub1
invitation=$(token hub0 replace berlin)
at hub0 remove paris >/dev/null
check "that it is replaced is in the etcd" in_etcd berlin invited
start 1
token hub1 add rome >/dev/null
check "the hub that was off has had its say" in_hub hub0 rome invited
once "the box that was replaced stays out" in_etcd berlin invited
once "an invitation that was removed stays void" in_hub hub0 paris removed
once "the new box joins" join berlin "$invitation"
once "and that is in the etcd when it hears so" in_etcd berlin joined

# --- the etcd is away ---------------------------------------------------------------------------------------------------
at hub0 remove rome >/dev/null
invitation=$(token hub0 add oslo)
check "both hubs know a token" in_hub hub1 oslo invited
members_stop
once "no join is confirmed without the etcd" refuses 'cannot use its etcd' join early "$invitation"
for i in 0 1 2; do member_start "$i"; done
for i in 0 1; do check "hub$i has its etcd again" says "hub$i" 'etcd: *healthy'; done
check "the token is not used up" join oslo "$invitation"
stop hub0
once "and no other box has it at the other hub" refuses 'already used' join early "$invitation"
at hub1 remove oslo >/dev/null
check "it is removed" in_etcd oslo removed
start 0

# --- another CA, as docs/how-to/hub-on-etcd.md has it --------------------------------------------------------------------------
cas() { grep -c 'BEGIN CERTIFICATE' "$work/berlin/sync/site.pem"; }
trusts() { [ "$(cas)" = $(($1 + 1)) ]; }
rotation() { at "$1" rotate-ca | grep "$2"; }
arrives() { "${etcdctl[@]}" get "/sites/berlin/registry/configmaps/shop/$1" --print-value-only | grep . >/dev/null; }
travels() {
	"${bare[@]}" "$etcd_bin/etcdctl" --endpoints "127.0.0.1:${site_ports[berlin]}" put "/registry/configmaps/shop/$1" \
		"{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"$1\",\"namespace\":\"shop\",\"uid\":\"$1\"}}" &&
		until_true "${PATIENCE_S:-30}" arrives "$1"
}

site_start berlin
once "the site syncs" travels first
once "one hub alone gets no other CA" refuses 'sync-ca' at hub0 rotate-ca --begin
stop hub0 hub1 berlin
once "it is made where the first one was" at ca rotate-ca --begin
start 0
start 1
check "a site that is away is waited for" rotation hub1 berlin
site_start berlin
check "it gets both CAs" trusts 2
check "each hub knows that" rotation hub1 'Every site'
once "no hub ends it alone" refuses 'sync-ca' at hub0 rotate-ca --end
once "it ends where it began" at ca rotate-ca --end
stop hub0
start 0
stop hub1 berlin
rm -rf "$work/hub1"
start 1
for i in 0 1; do once "hub$i has the new CA alone" rotation "hub$i" 'one CA'; done
has_one_ca() { [ "$("${etcdctl[@]}" get /sites.hub/ca --print-value-only | grep -c .)" = 1 ]; }
check "the etcd no longer knows the old one" has_one_ca
site_start berlin
check "the site has the new one alone" trusts 1
once "it syncs" travels second
stop hub0
once "at the other hub, too" travels third

finish
