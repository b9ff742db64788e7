#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A store that synced, with history, compaction, deletes, leases and large values, goes from kedge by `etcdctl
# snapshot save` to a stock etcd and from there back: all answers at all revisions are the same at each stop
# (told/main.go). Damage is told, and a save that is cut off leaves nothing that looks whole.
# Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../sync/partition/checks.sh" migrate-snapshot
etcdutl=$("$root/tests/kube/build-etcdutl.sh" | tail -n 1) || exit $?
told=$root/build/tools/told
(
	need_go
	go_env readonly
	cd "$root/tests/cli/migrate/told" && go_fetch . && go build -o "$told" .
) || exit $?
store=$root/tests/kube/store.sh
etcd_end() { [ ! -f "$work/etcd/store.pid" ] || "$store" kill "$work/etcd"; }
trap 'etcd_end; sites_stop; rm -rf "$work"' EXIT

ctl() { # DIR ARGS...
	local at=$1
	shift
	"$ETCD_BIN/etcdctl" --endpoints "$(endpoint_of "$at")" "$@"
}
etcd_endpoint() (
	# shellcheck source=/dev/null
	. "$work/etcd/store.env" && echo "$STORE_ENDPOINT"
)
etcd_ctl() { "$ETCD_BIN/etcdctl" --endpoints "$(etcd_endpoint)" "$@"; }
tell() { # ENDPOINT FILE
	"$told" "${1#http://}" >"$work/$2"
}
same() { # FILE FILE
	[ -s "$work/$1" ] && diff "$work/$1" "$work/$2"
}
# What kedge's own format has of a folder: live rows with what sync knows of them, leases, sync's records.
contents() { # DIR
	rm -f "$work/own"
	"$kedge" snapshot save "$work/own" --data-dir "$1" >/dev/null && "$kedge" snapshot status "$work/own" | cut -d, -f1,3
}
same_contents() { # DIR DIR
	local one
	one=$(contents "$1") && [ -n "$one" ] && [ "$one" = "$(contents "$2")" ]
}
restore() { # FILE DIR FLAGS...
	local file=$1 dir=$2
	shift 2
	mkdir -p "$work/$dir"
	"$kedge" snapshot restore "$work/$file" --data-dir "$work/$dir/data" "$@" >"$work/out"
}

# --- a store that has all there is ----------------------------------------------------------------------
key=/registry/configmaps/default
config_map() { # NAME TEXT
	printf '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"%s","namespace":"default","uid":"u-%s"},"data":{"by":"%s"}}' \
		"$1" "$1" "$2"
}
hub_start
site_invite berlin
site_start berlin
for name in a b c d; do put "$work/berlin" "$key/$name" "$(config_map $name edge)"; done
check "site and hub are even" soon is_even berlin
for i in $(seq 12); do put "$work/berlin" "k$((i % 5))" "value $i"; done
ctl "$work/berlin" del k1 >/dev/null
ctl "$work/berlin" compact "$(ctl "$work/berlin" get k2 -w json | jq .header.revision)" --physical >/dev/null
put "$work/hub" "/sites/berlin$key/a" "$(config_map a cloud)"
ctl "$work/hub" del "/sites/berlin$key/b" >/dev/null
check "the site has what the hub wrote" soon is_value "$work/berlin" "$key/a" "$(config_map a cloud)"
check "and deleted" soon is_value "$work/berlin" "$key/b" ""
wire berlin cut >/dev/null
put "$work/berlin" "$key/c" "$(config_map c edge2)"
put "$work/hub" "/sites/berlin$key/c" "$(config_map c cloud2)"
wire berlin up >/dev/null
check "a conflict is there" soon says 'configmaps/default/c' "$kedge" conflicts list --data-dir "$work/berlin/data"
kedge_stop "$work/berlin"
kedge_stop "$work/hub"

# Without the identity nothing writes but who is told to.
mkdir -p "$work/a/data"
cp "$work/berlin/data"/kedge.* "$work/a/data/"
kedge_start "$work/a"
for i in $(seq 12); do put "$work/a" "k$((i % 5))" "again $i"; done
lease=$(ctl "$work/a" lease grant 3600 | awk '{ print $2 }')
ctl "$work/a" put --lease="$lease" leased x >/dev/null
ctl "$work/a" del k2 >/dev/null
head -c 1000000 /dev/urandom | ctl "$work/a" put big >/dev/null
printf '\nput k3 "in one"\nput k4 "revision"\ndel k0\n\n\n' | ctl "$work/a" txn >/dev/null
put "$work/a" marker "$(head -c 9000 /dev/zero | tr '\0' m)"
put "$work/a" last x
for words in "user add amy:pw" "user add a-name-that-is-longer-than-most-of-them --no-password" "role add reader" \
	"role grant-permission reader read k --prefix" "user grant-role amy reader"; do
	# shellcheck disable=SC2086
	ctl "$work/a" $words >/dev/null
done
# Who there is and what he may, without passwords.
users() { # ENDPOINT
	local words
	for words in "user list" "user get amy" "role list" "role get reader"; do
		# shellcheck disable=SC2086
		"$ETCD_BIN/etcdctl" --endpoints "$1" $words
	done
}
same_users() { # ENDPOINT
	[ "$(users "$1" | grep -c 'reader\|amy\|k')" -ge 5 ] && [ "$(users "$1")" = "$users" ]
}
users=$(users "$(endpoint_of "$work/a")")

# --- to an etcd and back --------------------------------------------------------------------------------
check "kedge is asked" tell "$(endpoint_of "$work/a")" told.a
check "etcdctl saves" ctl "$work/a" snapshot save "$work/one"
check "etcdutl finds it whole" says '"version":"3.6.0"' "$etcdutl" snapshot status "$work/one" -w json
mkdir "$work/etcd"
"$store" init "$work/etcd" etcd "$ETCD_BIN/etcd" plain none
peer=$(sed -n "s/^STORE_PEER='\(.*\)'/\1/p" "$work/etcd/store.env")
check "etcdutl restores it" "$etcdutl" snapshot restore "$work/one" --data-dir "$work/etcd/data" --name default \
	--initial-cluster "default=$peer" --initial-advertise-peer-urls "$peer"
check "a stock etcd serves it" "$store" start "$work/etcd"
check "the etcd is asked" tell "$(etcd_endpoint)" told.etcd
check "it gives the same answers at every revision" same told.a told.etcd
check "it has the same users and roles" same_users "$(etcd_endpoint)"
check "etcdctl saves there" etcd_ctl snapshot save "$work/two"
check "kedge restores that, with its history" restore two b --keep-history
kedge_start "$work/b"
check "kedge is asked again" tell "$(endpoint_of "$work/b")" told.b
check "the answers are still the same" same told.a told.b
check "so are users and roles" same_users "$(endpoint_of "$work/b")"

# --- what sync knows ------------------------------------------------------------------------------------
kedge_stop "$work/a"
restore one c && restore two d
check "a restore loses nothing of what sync knows" same_contents "$work/a/data" "$work/c/data"
check "nor after the etcd had it" same_contents "$work/a/data" "$work/d/data"
mends() { # a flipped byte in the middle of a value
	local at
	at=$(grep -abo mmmmmmmmmmmmmmmmmmmm "$work/a/data/kedge.db" | sed -n 100p | cut -d: -f1)
	printf X | dd of="$work/a/data/kedge.db" bs=1 seek="$at" conv=notrunc 2>/dev/null
	! "$kedge" check --data-dir "$work/a/data" &&
		"$kedge" repair --data-dir "$work/a/data" --from "$work/one" && same_contents "$work/a/data" "$work/c/data"
}
check "a damaged row is mended from it" mends
etcd_ctl compact "$(etcd_ctl get last -w json | jq .header.revision)" --physical >/dev/null
etcd_ctl defrag >/dev/null
etcd_ctl snapshot save "$work/three" >/dev/null 2>&1
restore three e
check "nor after it compacted" same_contents "$work/a/data" "$work/e/data"
etcd_ctl put etcds own >/dev/null
etcd_ctl snapshot save "$work/four" >/dev/null 2>&1
check "once the etcd wrote, that is left behind" restore four f
check "and told" says 'sync metadata is discarded' cat "$work/out"
check "it cannot win over other sites" says 'without --policy rollback' \
	"$kedge" snapshot restore "$work/four" --data-dir "$work/none" --policy rollback
check "the dry run refuses it too" says 'without --policy rollback' \
	"$kedge" snapshot restore "$work/four" --data-dir "$work/none" --policy rollback --dry-run
etcd_end
check "what an etcd serves from is no snapshot" says 'kedge import FILE' \
	"$kedge" snapshot restore "$work/etcd/data/member/snap/db" --data-dir "$work/none"
check "import reads it as any etcd's" "$kedge" import "$work/one" --data-dir "$work/imported"

# --- damage, and the end of a process --------------------------------------------------------------------
head -c 500000 "$work/one" >"$work/cut"
check "a cut file is refused" says 'is truncated' "$kedge" snapshot restore "$work/cut" --data-dir "$work/none"
cp "$work/one" "$work/flipped"
printf '\377\377' | dd of="$work/flipped" bs=1 seek=300000 conv=notrunc 2>/dev/null
check "a damaged one, too" says 'SHA-256 does not match' "$kedge" snapshot restore "$work/flipped" --data-dir "$work/none"
check "nothing is left of them" [ ! -e "$work/none" ]
for i in $(seq 8); do head -c 1400000 /dev/zero | ctl "$work/b" put "large$i" >/dev/null; done
# torn FILE: a save that blocks in the middle, because its file is a pipe at descriptor 8. Its process is $saving, and
# FILE.start has what it has written.
torn() {
	mkfifo "$work/$1.part"
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$work/b")" snapshot save "$work/$1" >"$work/$1.log" 2>&1 &
	saving=$!
	exec 8<"$work/$1.part"
	head -c 131072 <&8 >"$work/$1.start"
}
torn client
kill -9 $saving
wait $saving 2>/dev/null
check "a save that was killed leaves no file that looks whole" [ ! -e "$work/client" ]
check "kedge refuses what it leaves" says 'is corrupt' "$kedge" snapshot status "$work/client.start"
check "and so does etcdutl" fails "$etcdutl" snapshot restore "$work/client.start" --data-dir "$work/none"
torn server
kedge_kill "$work/b" 2>/dev/null
cat <&8 >/dev/null
wait $saving
check "a save whose server was killed fails" [ $? != 0 ]
check "because of the connection" grep -q '^Error: .*Unavailable' "$work/server.log"
check "and leaves no file" [ ! -e "$work/server" ]
check "nor has the server one in its folder" prints_nothing find "$work/b/data" -name '*snapshot*' -o -name '*spool*'

checks_end
