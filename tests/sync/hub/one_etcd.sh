# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The servers of tests/lib/servers.sh, for tests with one hub named `hub` and one etcd named `etcd`.
# shellcheck disable=SC2154 # here: set by the caller

# shellcheck source=tests/lib/servers.sh
. "$here/../../lib/servers.sh"
patience=60
servers_begin
reserve hub-sync

hub_on_etcd() {
	hub_start hub --sync-etcd "127.0.0.1:${ports[etcd]}"
	until_true 60 ask hub '.etcd == "good"' status || die "the hub cannot use its etcd"
}

restore_etcd() { # ETCDUTL BUMP: replaces the stopped etcd with $work/snapshot, and starts it
	local peer=http://127.0.0.1:${ports[etcd-peer]}
	rm -rf "$work/etcd"
	"$1" snapshot restore "$work/snapshot" --name etcd --data-dir "$work/etcd" --initial-advertise-peer-urls "$peer" \
		--initial-cluster "etcd=$peer" --bump-revision "$2" --mark-compacted >/dev/null 2>&1 ||
		die "cannot restore the snapshot"
	etcd_start etcd "$etcd_bin"
}

enrol() { # NAME [FLAG OF site add...]
	at hub site add "$@" --address "127.0.0.1:${ports[hub-sync]}" 2>/dev/null | at "$1" join - --replace >/dev/null ||
		die "the site $1 cannot join"
}

put() { # NAME KEY [TEXT [METADATA]]
	ctl "${ports[$1]}" put "$2" "{\"kind\":\"Thing\",\"apiVersion\":\"v1\",\"metadata\":{${4:-}\"name\":\"${2##*/}\",\"uid\":\"${2##*/}\"},\"spec\":{\"text\":\"${3:-}\"}}" >/dev/null
}
shows() { ctl "${ports[$1]}" get "$2" --print-value-only | jq -en --arg text "$3" 'input | .spec.text == $text'; } # NAME KEY TEXT
