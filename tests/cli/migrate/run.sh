#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE] : `kedge import` from a real etcd (over TLS, from its snapshot, from its database) and from a
# real kine, `kedge export` back, and everything that people get wrong on the way.
# Ends with "N passed, N failed[, N skipped]"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
kedge=$(realpath "${1:-$here/../../../build/kedge}")
etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1) || exit $?
[ -n "$etcd_bin" ] || exit "$SKIPPED"
store=$here/../../kube/store.sh
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-migrate.XXXXXX")
passed=0 failed=0 skipped=0 kine_pid=
cleanup() {
	local dir
	for dir in "$work"/*/; do
		[ -f "$dir/store.pid" ] && "$store" kill "$dir"
	done
	[ -n "$kine_pid" ] && kill -9 "$kine_pid" 2>/dev/null
	rm -rf "$work"
}
trap cleanup EXIT

ok() { # NAME CONDITION...
	local name=$1
	shift
	if "$@"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "FAILED: $name"
		[ -f "$work/out" ] && tail -n 6 "$work/out" | sed 's/^/  /'
	fi
}
says() { grep -q -- "$1" "$work/out"; }
# run STATUS VERB ARGS... : what it says is in $work/out
run() {
	local status=$1
	shift
	timeout 60 "$kedge" "$@" >"$work/out" 2>&1
	[ $? = "$status" ]
}
# refuses NAME WORDS ARGS... : an import with status 1 and these words, which leaves no folder behind
refuses() {
	local name=$1 words=$2
	shift 2
	ok "$name: refused" run 1 import "$@" --data-dir "$work/none"
	ok "$name: told" says "$words"
	ok "$name: nothing left" [ ! -e "$work/none" ]
}
sum() { sed -nE 's/.*equal to the source \(checksum ([0-9a-f]+)\).*/\1/p' "$work/out"; }
# ctl DIR ARGS... : etcdctl at the store in DIR
ctl() (
	# shellcheck source=/dev/null
	. "$work/$1/store.env"
	shift
	"$etcd_bin/etcdctl" "$@" 2>/dev/null
)
endpoint() (
	# shellcheck source=/dev/null
	. "$work/$1/store.env" && echo "$STORE_ENDPOINT"
)
keys() { ctl "$1" get "" --prefix -w json | jq -cS '.kvs[]'; }

# --- an etcd with something of everything ------------------------------------------------------------
pki=$work/pki
"$here/../../kube/pki.sh" "$pki" 1
openssl ecparam -genkey -name prime256v1 -noout -out "$pki/other.key"
openssl req -x509 -new -key "$pki/other.key" -subj /CN=other -days 2 -out "$pki/other.crt"
"$store" init "$work/old" etcd "$etcd_bin/etcd" tls "$pki"
"$store" start "$work/old" || die "no etcd"
lease=$(ctl old lease grant 3600 | awk '{ print $2 }')
{
	echo
	for i in $(seq 120); do echo "put /registry/configmaps/default/c$i \"value $i\""; done
	printf '\n\n'
} | ctl old txn >/dev/null
ctl old put --lease="$lease" /registry/events/default/e1 happened >/dev/null
ctl old put /registry/configmaps/default/c1 changed >/dev/null
ctl old del /registry/configmaps/default/c2 >/dev/null
head -c 1000000 /dev/urandom | ctl old put /other/big >/dev/null
keys old >"$work/keys.old"
url=$(endpoint old)
tls=(--cacert "$pki/ca.crt" --cert "$pki/store-client.crt" --key "$pki/store-client.key")

# --- in -----------------------------------------------------------------------------------------------
ok "no folder to make the new one in" run 1 import --endpoints "$url" "${tls[@]}" --data-dir "$work/new/data"
ok "is told with its mend" says 'Create the parent directory'
mkdir "$work/new"
ok "import from a running etcd, over TLS" run 0 import --endpoints "$url" "${tls[@]}" --data-dir "$work/new/data"
live=$(sum)
ok "all keys are compared" says 'Imported 121 keys .* and 1 lease '
ok "the second endpoint is asked when the first is away" run 0 import --data-dir "$work/second" "${tls[@]}" \
	--endpoints "https://127.0.0.1:$(free_port),$url"
ok "an import is not repeated over data" run 1 import --endpoints "$url" "${tls[@]}" --data-dir "$work/new/data"
ok "and says why" says 'is not empty.*kedge.db'
ctl old snapshot save "$work/snapshot" >/dev/null
mkdir "$work/cut" && echo half >"$work/cut/kedge.db.part"
ok "import from a snapshot" run 0 import "$work/snapshot" --data-dir "$work/cut"
ok "gives the same" [ "$(sum)" = "$live" ]
ok "after one that was cut off it starts over and says so" says 'starting over'
refuses "the database of a running etcd" 'in use by a running etcd' "$work/old/data/member/snap/db"

"$store" init "$work/new" kedge "$kedge" plain "$pki"
"$store" start "$work/new" || die "kedge does not start on what was imported"
keys new >"$work/keys.new"
ok "values, revisions, versions and leases are the same" cmp "$work/keys.old" "$work/keys.new"
ok "the lease keeps id and time" [ "$(ctl new lease timetolive "$lease" | grep -c 'granted with TTL(3600s)')" = 1 ]
timeout 5 "$etcd_bin/etcdctl" --endpoints "$(endpoint new)" watch --rev=3 --prefix /registry >"$work/out" 2>&1
ok "who watches from an old revision is told to list anew" says 'required revision has been compacted'
revision=$(ctl new put /registry/new thing -w json | jq .header.revision)
ok "revisions go on above the old ones" [ "$revision" -gt 1000000000 ]
ctl new del /registry/new >/dev/null

# --- the etcd goes away, the import goes away ---------------------------------------------------------
# halted DIR : an import of many keys into DIR that stands still in the middle; its process is $importer
halted() {
	"$kedge" import --endpoints "$url" "${tls[@]}" --data-dir "$1" >"$work/out" 2>&1 &
	importer=$!
	until [ -e "$1/kedge.db.part" ] || ! alive $importer; do :; done
	kill -STOP $importer
	[ ! -e "$1/kedge.db" ]
}
for round in $(seq 30); do
	{
		echo
		for i in $(seq 120); do echo "put /many/$round/$i \"$round $i\""; done
		printf '\n\n'
	} | ctl old txn >/dev/null
done
ok "an import under way" halted "$work/waits"
ctl old put /many/late x >/dev/null
"$store" kill "$work/old"
kill -CONT "$importer"
sleep 1
"$store" start "$work/old"
wait "$importer"
ok "waits for an etcd that is started again" [ $? = 0 ]
ok "and has all of the moment at which it began" says 'Imported 3721 keys .* and 1 lease '
ok "tells that the etcd was written to" says 'NOTE: .* still receiving writes'
ok "another one under way" halted "$work/killed-import"
kill -9 "$importer"
wait "$importer" 2>/dev/null
ok "is killed, and begun anew" run 0 import --endpoints "$url" "${tls[@]}" --data-dir "$work/killed-import"
ok "says so" says 'starting over'
ctl old del --prefix /many/ >/dev/null

# --- an apiserver that was forgotten --------------------------------------------------------------------
# What a control plane holds is renewed each 2 s: the import takes less, and looks for as long.
lock=/registry/leases/kube-system/kube-scheduler
ctl old put $lock 0 >/dev/null
ok "import from an etcd that nobody writes to" run 0 import --endpoints "$url" "${tls[@]}" --data-dir "$work/quiet"
ok "has all" [ -n "$(sum)" ]
while sleep 0.5; do ctl old put $lock "$RANDOM" >/dev/null; done &
scheduler=$!
ok "import beside an apiserver" run 0 import --endpoints "$url" "${tls[@]}" --data-dir "$work/busy"
kill $scheduler
wait $scheduler 2>/dev/null
ok "does not say that it has all" prints_nothing sum
ok "but what is missing" says 'NOTE: .* still receiving writes'
ctl old del $lock >/dev/null

# --- users ---------------------------------------------------------------------------------------------
# as_user NAME:PASSWORD DIR ARGS... : with no certificate that would name another
as_user() { "$etcd_bin/etcdctl" --endpoints "$(endpoint "$2")" --user "$1" "${@:3}"; }
own=apiserver-store-client # whom our certificate names
for words in "user add root:secret" "user add amy:pw" "user add $own --no-password" "role add root" "role add reader" \
	"role add all" "role grant-permission reader read /registry/ --prefix" "role grant-permission all readwrite / --prefix" \
	"user grant-role root root" "user grant-role $own root" "user grant-role amy reader" "auth enable"; do
	# shellcheck disable=SC2086
	ctl old $words >/dev/null || die "etcdctl $words"
done
mkdir "$work/guarded"
ok "import from an etcd with users" run 0 import --endpoints "$url" "${tls[@]}" --data-dir "$work/guarded/data"
ok "they come along" says 'Users and roles were imported'
"$store" init "$work/guarded" kedge "$kedge" plain "$pki"
"$store" start "$work/guarded" || die "kedge does not start on what was imported"
ok "with their passwords and rights" [ "$(as_user amy:pw guarded get /registry/configmaps/default/c1 --print-value-only)" = changed ]
ok "and no other password" ends_with 2 'authentication failed' as_user amy:other guarded get /registry/configmaps/default/c1
ok "and no other rights" ends_with 1 'permission denied' as_user amy:pw guarded get /other/big
"$store" kill "$work/guarded"
ctl old user grant-role $own all >/dev/null
ctl old user revoke-role $own root >/dev/null
ok "import by a user who may not see them" run 0 import --endpoints "$url" "${tls[@]}" --prefix / --data-dir "$work/unseen"
ok "says that they did not come" says 'Users and roles were NOT imported'
ctl old --user root:secret auth disable >/dev/null || die "auth disable"
for name in root amy $own; do ctl old user delete "$name" >/dev/null; done
for name in root reader all; do ctl old role delete $name >/dev/null; done

# --- what people get wrong ----------------------------------------------------------------------------
refuses "no certificates" 'may require https://, or a client' --endpoints "http://${url#https://}"
refuses "no client certificate" 'client certificate' --endpoints "$url" --cacert "$pki/ca.crt"
refuses "another CA" 'certificate is not trusted. Check that --cacert' --endpoints "$url" --cacert "$pki/other.crt" \
	--cert "$pki/store-client.crt" --key "$pki/store-client.key"
refuses "a key of another certificate" 'is not the key of --cert' --endpoints "$url" --cacert "$pki/ca.crt" \
	--cert "$pki/store-client.crt" --key "$pki/other.key"
refuses "a certificate without key" 'must be given together' --endpoints "$url" --cert "$pki/store-client.crt"
refuses "a file that is no certificate" 'contains no certificate' --endpoints "$url" --cacert "$pki/ca.key"
refuses "a file that is not there" 'cannot read --cacert .*No such file' --endpoints "$url" --cacert "$pki/none.crt"
refuses "http:// with certificates" 'does not use TLS, but certificates are given' \
	--endpoints "http://${url#https://}" --cacert "$pki/ca.crt"
refuses "TLS where there is none" 'server does not use TLS' --endpoints "$(endpoint new | sed 's/^http/https/')" \
	--cacert "$pki/ca.crt"
refuses "nobody listens" 'connection refused' --endpoints "http://127.0.0.1:$(free_port)"
refuses "no port" 'does not end in a port' --endpoints http://127.0.0.1
refuses "a wrong file" 'neither an etcd snapshot nor' "$pki/ca.crt"
head -c 40000 "$work/snapshot" >"$work/short"
refuses "a cut file" 'is corrupt' "$work/short"
cp "$work/snapshot" "$work/flipped"
printf '\377\377' | dd of="$work/flipped" bs=1 seek=30000 conv=notrunc 2>/dev/null
refuses "a flipped file" 'its SHA-256 does not match' "$work/flipped"
ok "neither file nor endpoint is exit status 2" run 2 import --data-dir "$work/none"

# --- and out ------------------------------------------------------------------------------------------
"$store" stop "$work/old"
mkdir "$work/back"
"$store" init "$work/back" etcd "$etcd_bin/etcd" tls "$pki"
"$store" start "$work/back" || die "no second etcd"
back=(--endpoints "$(endpoint back)" "${tls[@]}" --data-dir "$work/new/data")
ok "export into an empty etcd, beside the running server" run 0 export "${back[@]}"
ok "is compared" says 'equal to the source'
without_revisions='del(.create_revision, .mod_revision, .version)'
ok "values and leases are the same" cmp <(jq -c "$without_revisions" "$work/keys.old") \
	<(keys back | jq -c "$without_revisions")
ok "a second one is refused" run 1 export "${back[@]}"
ok "and says why" says 'already contains 121 keys'
ctl back put /theirs x >/dev/null
ok "unless it may overwrite" run 0 export "${back[@]}" --overwrite
ok "and others stay" says 'has 1 other key\.'

# --- an etcd that was killed --------------------------------------------------------------------------
ok "import from the database of a stopped etcd" run 0 import "$work/old/data/member/snap/db" --data-dir "$work/stopped"
ok "gives the same, and misses nothing" [ "$(sum)/$(grep -c NOTE "$work/out")" = "$live/0" ]
port=$(free_port) peer=http://127.0.0.1:$(free_port)
"$etcd_bin/etcd" --data-dir "$work/killed" --backend-batch-interval 1h --backend-batch-limit 100000 \
	--listen-client-urls "http://127.0.0.1:$port" --advertise-client-urls "http://127.0.0.1:$port" \
	--listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" \
	>"$work/killed.log" 2>&1 &
killed=$!
for _ in $(seq 600); do
	grep -q 'ready to serve client requests' "$work/killed.log" && break
	sleep 0.05
done
"$etcd_bin/etcdctl" --endpoints "127.0.0.1:$port" put early x >/dev/null
"$etcd_bin/etcdctl" --endpoints "127.0.0.1:$port" snapshot save "$work/before" >/dev/null 2>&1 # commits
for i in 1 2 3; do "$etcd_bin/etcdctl" --endpoints "127.0.0.1:$port" put "late$i" x >/dev/null; done
kill -9 $killed
wait $killed 2>/dev/null
ok "import from the database of a killed etcd" run 0 import "$work/killed/member/snap/db" --data-dir "$work/killed-data"
ok "what is in the log of a killed etcd alone is told" says '(member/wal) are not in its database'

# --- kine ---------------------------------------------------------------------------------------------
# kine_start DIR [FLAGS...] : on DIR/state.db; its process is $kine_pid
kine_start() {
	local dir=$1 log
	shift
	log=$work/kine.log
	"$kine" --endpoint "sqlite://$dir/state.db?_journal_mode=WAL&cache=shared&_txlock=immediate" \
		--listen-address "127.0.0.1:$port" --metrics-bind-address 0 "$@" >"$log" 2>&1 &
	kine_pid=$!
	until_true 60 grep -q 'Kine available at' "$log"
}
kine_kill() {
	kill -9 "$kine_pid"
	wait "$kine_pid" 2>/dev/null
	kine_pid=
}
kine_ctl() { "$etcd_bin/etcdctl" --endpoints "127.0.0.1:$port" "$@"; }
kine_create() { # KEY VALUE : as an apiserver does
	printf 'mod("%s") = "0"\n\nput %s "%s"\n\n\n' "$1" "$1" "$2" | kine_ctl txn
}
kine_keys() { kine_ctl get / 0 -w json | jq -cS '.kvs[]'; }
is_gone() { [ "$(kine_ctl get "$1" --count-only -w fields | sed -n 's/^"Count" : //p')" = 0 ]; }

kine=$("$here/../../bench/build.sh" | sed -n 's/^KINE=//p')
if [ -n "$kine" ]; then
	port=$(free_port)
	mkdir "$work/kine" "$work/copy" "$work/bare" "$work/k3s"
	kine_start "$work/kine" || die "no kine"
	for i in $(seq 20); do kine_create "/registry/k$i" "value $i" >/dev/null 2>&1; done
	kine_ctl put --lease=3600 /registry/event x >/dev/null
	ok "import from a running kine" run 0 import --endpoints "http://127.0.0.1:$port" --data-dir "$work/from-api"
	ok "has its keys" says 'Imported 22 keys .* and 1 lease ' # one is kine's own, /registry/health
	there=$(sum)
	ok "import from its file, beside it" run 0 import "$work/kine/state.db" --data-dir "$work/from-kine"
	ok "has the same" says "(checksum $there)"
	ok "says that the kine may go on" says "NOTE: .* is open in kine (process $kine_pid)"
	ok "and not that all is there" says 'NOT ALL'
	ok "an export into a running kine" run 1 export --endpoints "http://127.0.0.1:$port" --data-dir "$work/from-kine" --overwrite
	ok "is told the way" says 'kedge export FILE'
	kine_ctl put --lease=5 /registry/short x >/dev/null
	kine_keys >"$work/keys.kine"
	kine_kill
	cp "$work/kine"/state.db* "$work/copy/"
	cp "$work/kine/state.db" "$work/bare/"
	ok "the file of a killed kine has a WAL beside it" [ -s "$work/copy/state.db-wal" ]
	ok "import from a copy with its WAL" run 0 import "$work/copy/state.db" --data-dir "$work/from-copy"
	ok "has all as well" says 'Imported 23 keys'
	there=$(sum)
	ok "and says so" [ -n "$there" ]
	ok "a copy without its WAL is refused" run 1 import "$work/bare/state.db" --data-dir "$work/from-bare"
	ok "because all keys are in the WAL" says 'contains no keys'

	ok "export into the file of a kine" run 0 export "$work/k3s/state.db" --data-dir "$work/from-copy"
	ok "is compared, and has what the first kine had" [ "$(sum)" = "$there" ]
	head=$(sed -nE 's/.*begins at revision ([0-9]+).*/\1/p' "$work/out")
	ok "a second one is refused" run 1 export "$work/k3s/state.db" --data-dir "$work/from-copy"
	kine_start "$work/k3s" --compact-interval 500ms --compact-min-retain 1
	ok "a kine serves it" [ $? = 0 ]
	kine_keys >"$work/keys.k3s"
	ok "with all values, revisions and times to live" cmp "$work/keys.kine" "$work/keys.k3s"
	timeout 20 "$etcd_bin/etcdctl" --endpoints "127.0.0.1:$port" watch --rev=3 --prefix /registry >"$work/out" 2>&1
	ok "who watches from an old revision is told to list anew" says 'required revision has been compacted'
	kine_create /registry/new thing >"$work/out" 2>&1
	revision=$(kine_ctl get /registry/new -w json | jq '.kvs[0].mod_revision')
	ok "revisions go on above all that were there" [ "$revision" -gt "$head" ]
	ok "what has a time to live ends" until_true 60 is_gone /registry/short
	for i in $(seq 20); do kine_create "/registry/more$i" x >/dev/null 2>&1; done
	ok "it compacts" until_true 60 grep -q 'COMPACT deleted' "$work/kine.log"
	ok "and keeps what lives" [ "$(kine_keys | wc -l)" = 43 ]
	kine_kill
else
	echo "skipped: kine cannot be built here"
	skipped=1
fi

# --- snapshots in etcd's format -------------------------------------------------------------------------
KEDGE=$kedge "$here/snapshot.sh" >"$work/snapshots" 2>&1
case $? in
"$SKIPPED") skipped=$((skipped + 1)) ;;
0 | 1) ;;
*) failed=$((failed + 1)) ;; # it broke off
esac
cat "$work/snapshots"
passed=$((passed + $(grep -c '^ok ' "$work/snapshots")))
failed=$((failed + $(grep -c '^FAIL ' "$work/snapshots")))

if [ $skipped -gt 0 ]; then
	echo "$passed passed, $failed failed, $skipped skipped"
else
	echo "$passed passed, $failed failed"
fi
[ $failed -eq 0 ]
