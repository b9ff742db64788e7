#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# releases.sh OLD_KEDGE [PART...] : hubs, sites and pair members of release 0.3.0 work with this release, before and
# after their upgrade. The parts are old_hub_sqlite, old_hub_etcd, rejected_backup, old_site and mixed_pair.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

old=${1:?the path of kedge 0.3.0} new=$kedge
bootstrap=/bootstrap/d0ef8ffea6c8 token=/registry/secrets/shop-ci/robot

with() { # PROGRAM COMMAND...
	local kedge=$1
	"${@:2}"
}
at_site() { ctl "${ports[$machine]}" put "$1" "$2" >/dev/null; } # KEY VALUE
in_cloud() { ctl "$cloud_port" put "/sites/$name$1" "$2" >/dev/null; }
site_has() { [[ $(raw "${ports[$machine]}" "$1") == *"$2"* ]]; } # KEY TEXT
cloud_has() { [[ $(raw "$cloud_port" "/sites/$name$1") == *"$2"* ]]; }
pending_count() { ask "$1" "(.sites // .peers)[] | select(.site == \"$name\") | .held == $2" status; } # SERVER COUNT
token_secret() { # LABEL
	printf '{"kind":"Secret","apiVersion":"v1","metadata":{"name":"robot","uid":"u","labels":{"a":"%s"}},%s}' "$1" \
		'"data":{"namespace":"ci","token":"jwt"},"type":"kubernetes.io/service-account-token"'
}
syncs() { # WHEN
	local key=$prefix/mark-$((++serial))
	check "$1: the site accepts a write" at_site "$key-up" arrived
	in_cloud "$key-down" arrived
	check "$1: a write reaches the hub" cloud_has "$key-up" arrived
	check "$1: a write reaches the site" site_has "$key-down" arrived
}

old_hub() { # NAME [FLAG...]
	local hub=$1
	name=site-$hub machine=site-$hub
	with "$old" hub_start "$@"
	cloud_port=${ports[etcd-$hub]:-${ports[$hub]}}
	until_true 30 with "$old" invite "$hub" || die "$hub cannot add a site"
	site_start "$name" "$hub"
	at_site "$bootstrap" sealed
	at_site "$token" "$(token_secret first)"
	syncs "$hub, release 0.3.0"
	check "$hub: the old hub holds the backup" with "$old" pending_count "$hub" 1

	stop "$hub"
	hub_start "$@"
	syncs "$hub, upgraded"
	check "$hub: the upgraded hub stores the backup" cloud_has "$bootstrap" sealed
	check "$hub: nothing is pending at the upgraded hub" pending_count "$hub" 0

	stop "$hub"
	with "$old" hub_start "$@"
	syncs "$hub, downgraded"
	at_site "$bootstrap" resealed
	syncs "$hub, downgraded, after new bootstrap data"
	stop "$hub"
	hub_start "$@"
	check "$hub: the second upgrade updates the backup" cloud_has "$bootstrap" resealed
	check "$hub: nothing is pending at the hub" pending_count "$hub" 0
	check "$hub: nothing is pending at the site" pending_count "$name" 0
	check "$hub: the site still has its token" site_has "$token" jwt
	stop "$hub"
	stop "$name"
}

invite() { "$kedge" site add "$name" --data-dir "$work/$1" --address "127.0.0.1:${ports[$1-sync]}" >"$work/$name.token"; }
old_hub_sqlite() { old_hub own; }
old_hub_etcd() {
	etcd_start etcd-shared "$etcd_bin"
	old_hub shared --sync-etcd "127.0.0.1:${ports[etcd-shared]}"
	stop etcd-shared
}

# The old hub's rejection deletes the backup, and the upgraded hub reports that deletion.
rejected_backup() {
	name=rejected machine=rejected
	with "$old" hub_start rejecting
	cloud_port=${ports[rejecting]}
	until_true 30 with "$old" invite rejecting || die "the hub cannot add a site"
	site_start rejected rejecting
	at_site "$bootstrap" sealed
	check "the old hub holds the backup" with "$old" pending_count rejecting 1
	"$old" pending reject --all --site rejected --data-dir "$work/rejecting" >/dev/null
	stop rejecting
	hub_start rejecting
	check "the site holds the deletion of its bootstrap data" pending_count rejected 1
	"$new" pending approve --all --data-dir "$work/rejected" >/dev/null
	check "approving all changes keeps the bootstrap data" site_has "$bootstrap" sealed
	"$new" pending reject --all --data-dir "$work/rejected" >/dev/null
	check "rejecting the deletion restores the backup" cloud_has "$bootstrap" sealed
	stop rejected
	stop rejecting
}

new_hub() { # SITE
	name=$1 machine=$1
	hub_start hub
	cloud_port=${ports[hub]}
	until_true 30 invite hub || die "the hub cannot add a site"
}

old_site() {
	new_hub early
	with "$old" site_start early hub
	in_cloud /registry/events/shop/from-twin '{"kind":"Event","apiVersion":"v1","metadata":{"name":"e","uid":"e"}}'
	syncs "a site of release 0.3.0"
	check "the old site lists the twin's Event" with "$old" pending_count early 1
	stop early
	serve early
	check "the upgraded site ignores the Event" pending_count early 0
	at_site "$token" "$(token_secret first)"
	check "the upgraded site still sends its credentials" cloud_has "$token" jwt
	stop early

	rm -r "$work/early"
	"$new" site replace early --data-dir "$work/hub" >"$work/early.token" 2>/dev/null
	with "$old" site_start early hub
	check "release 0.3.0 accepts the token of a replacement" site_has "$token" jwt
	stop early
	stop hub
}

has_role() { with "$1" ask "$2" ".role == \"$3\"" pair status; } # PROGRAM MEMBER ROLE
hand_over() {                                                    # PROGRAM MEMBER PROGRAM MEMBER: from, to
	has_role "$3" "$4" leads && has_role "$1" "$2" follows && return
	has_role "$3" "$4" follows && "$1" pair switch --data-dir "$work/$2"
	return 1
}

mixed_pair() {
	new_hub shop
	machine=newer
	"$new" join - --data-dir "$work/newer" <"$work/shop.token" >/dev/null || die "the site cannot join"
	"$new" pair create --data-dir "$work/newer" --address "127.0.0.1:$(free_port)" --output json >"$work/pair.json"
	"$old" pair join "$(jq -r .token "$work/pair.json")" --data-dir "$work/older" >/dev/null || die "cannot create the pair"
	serve newer
	with "$old" serve older
	check "the old member receives the site's identity" test -s "$work/older/sync/site.pem"
	check "the new member leads" hand_over "$old" older "$new" newer
	check "the site accepts a token" at_site "$token" "$(token_secret first)"
	at_site "$bootstrap" sealed
	syncs "the new member leads"

	check "the old member takes over" hand_over "$new" newer "$old" older
	syncs "the old member leads"
	in_cloud "$token" "$(raw "$cloud_port" "/sites/$name$token" | sed s/first/second/)"
	check "the old member applies a change to a token's Secret" site_has "$token" second

	stop older
	serve older
	check "the upgraded member leads" hand_over "$new" newer "$new" older
	machine=older
	syncs "the upgraded member leads"
	at_site "$bootstrap" resealed
	check "the upgraded member has the defaults of a new site" cloud_has "$bootstrap" resealed
	check "nothing is pending at the pair" pending_count older 0
	stop newer
	stop older
	stop hub
}

servers_begin
serial=0
shift
[ $# -gt 0 ] || set -- old_hub_sqlite old_hub_etcd rejected_backup old_site mixed_pair
for part; do "$part"; done
finish
