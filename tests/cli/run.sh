#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [KEDGE] : the program as a person or a launcher uses it: verbs, flags, exit statuses, bad
# input, signals, sockets, TLS.  Needs curl and openssl; talks gRPC with hand-made messages.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# --- verbs and launchers ------------------------------------------------------------------------
"$kedge" version >"$work/out"
ok "version names kedge" says '^kedge Version: ' "$work/out"
ln -s "$kedge" "$work/etcd"
"$work/etcd" --version >"$work/out"
ok "called etcd, --version is etcd's" says '^etcd Version: 3\.[0-9]*\.[0-9]*$' "$work/out"
"$work/etcd" --help >"$work/out"
ok "help lists flags one per line" says '^  --data-dir' "$work/out"
ok "help lists unsafe-no-fsync as the test environment looks for it" \
	grep -qE '^\s*--unsafe-no-fsync\b' "$work/out"
"$kedge" frobnicate 2>"$work/out"
ok "an unknown command is exit status 2" [ $? = 2 ]
timeout 10 "$kedge" serve --no-such-flag 2>"$work/out"
ok "an unknown flag is exit status 2" [ $? = 2 ]
ok "and is named" says 'no-such-flag' "$work/out"

# --- rules --------------------------------------------------------------------------------------
cat >"$work/rules.yaml" <<'YAML'
profile: shared
namespaces:
  - namespace: payments
    home: berlin
rules:
  - key: configmaps/payments
    flow: both
    winners:
      data: home
    why: the shop is run from there
YAML
"$kedge" rules check "$work/rules.yaml" >"$work/out"
ok "a rule file that is right" [ $? = 0 ]
ok "is said to be right, with its hash" says '^hash: *[0-9a-f]\{32\}$' "$work/out"
printf 'rules:\n  - key: pods\n    winners: {spec: clod}\n' >"$work/wrong.yaml"
"$kedge" rules check "$work/wrong.yaml" >"$work/out" 2>&1
ok "a rule file that is wrong" [ $? = 1 ]
ok "is told with the line and what may stand there" says 'line 3.*clod.*cloud' "$work/out"
"$kedge" rules check "$work/none.yaml" >"$work/out" 2>&1
ok "a rule file that is not there" [ $? = 1 ]
ok "and is named" says 'none.yaml: No such file' "$work/out"
head -c 300000 /dev/zero >"$work/big.yaml"
"$kedge" rules check "$work/big.yaml" >"$work/out" 2>&1
ok "a rule file that is too large is refused" says 'is larger than 262144 bytes' "$work/out"
"$kedge" rules explain configmaps/payments/app --file "$work/rules.yaml" >"$work/out"
ok "a key is explained by a file" says '^rule *configmaps/payments (line 6 of the rule file)' "$work/out"
"$kedge" rules explain nodes/one >"$work/out"
ok "and by the built-in table, by the name that people know" says '^rule *minions (built in, profile twin)' "$work/out"
"$kedge" rules explain secrets/kube-system/k3s-serving >"$work/out"
ok "a credential that new sites keep is explained as an exception" says '^exception .*not replicated' "$work/out"
ok "another Secret is not" omits '^exception' "$kedge" rules explain secrets/shop/k3s-serving
"$kedge" rules show --profile shared --output json >"$work/out"
ok "the table comes as JSON" [ "$(jq -r .profile "$work/out")" = shared ]
ok "with all its rows" [ "$(jq '.rules | length' "$work/out")" -gt 50 ]
"$kedge" rules show --profile both 2>"$work/out"
ok "a profile that is none is exit status 2" [ $? = 2 ]
"$kedge" rules 2>"$work/out"
ok "rules alone prints its usage" says 'kedge rules COMMAND' "$work/out"

# --- UTF-16 -------------------------------------------------------------------------------------
# tests/deploy/dist.sh runs these with the static program, which must not load a gconv module for them.
utf16() { { printf '\xef\xbb\xbf' && cat; } | iconv -f UTF-8 -t "$1"; }
for encoding in UTF-16LE UTF-16BE; do
	printf 'City\tName\r\nKöln \xf0\x9f\x8f\xaa\ttill-1\r\n' | utf16 $encoding >"$work/sites.csv"
	mkdir -m 700 "$work/$encoding"
	# LeakSanitizer does not work under strace.
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 strace -f -e trace=%file -o "$work/opened" \
		"$kedge" site add --from "$work/sites.csv" --labels none --data-dir "$work/$encoding" \
		--address "127.0.0.1:$port" --output json >"$work/out" 2>"$work/second"
	ok "a list of sites in $encoding is read" prints '["till-1"]' jq -c .added "$work/out"
	ok "without a gconv module" omits gconv cat "$work/opened"
	utf16 $encoding <"$work/rules.yaml" >"$work/wide.yaml"
	ok "a rule file in $encoding has the same rules" prints "$("$kedge" rules show --file "$work/rules.yaml")" \
		"$kedge" rules show --file "$work/wide.yaml"
done

# --- serving ------------------------------------------------------------------------------------
ok "starts" start "$work/data" --snapshot-count 10000 --heartbeat-interval 100
ok "names ignored flags in the log" says '"snapshot-count,heartbeat-interval"' "$work/log"
ok "log is JSON with etcd's keys" says '^{"level":"info","ts":"20.*","caller":".*:[0-9]*","msg":' "$work/log"
ok "/version" [ "$(curl -s $url/version)" = '{"etcdserver":"3.7.3","etcdcluster":"3.7.0","storage":"3.7.0"}' ]
ok "/health" [ "$(curl -s $url/health)" = '{"health":"true","reason":""}' ]
ok "/livez" [ "$(curl -s $url/livez)" = ok ]
ok "/readyz" [ "$(curl -s $url/readyz)" = ok ]
curl -s "$url/readyz?verbose" >"$work/out"
ok "/readyz?verbose" says '^\[+\]serializable_read ok' "$work/out"
curl -s $url/metrics >"$work/out"
for m in etcd_server_has_leader etcd_mvcc_db_total_size_in_bytes etcd_disk_wal_fsync_duration_seconds_bucket \
	process_resident_memory_bytes grpc_server_handled_total etcd_debugging_mvcc_watcher_total; do
	ok "metric $m" says "^$m" "$work/out"
done
ok "unknown path is 404" [ "$(curl -s -o /dev/null -w '%{http_code}' $url/nothing)" = 404 ]
ok "only the owner reads the data" [ "$(stat -c %a "$work"/data/kedge.db* | sort -u)" = 600 ]
put
ok "a put is answered with status 0" says 'grpc-status: 0' "$work/headers"
ok "and read back" has_data
# delete_range a.. and put a with ignore_value in one transaction: this ends an etcd 3.7.3 for good
grpc etcdserverpb.KV/Txn 12081a060a0161120100120712050a01612801 >/dev/null
ok "a transaction that takes its own ground away is refused" says 'key not found' "$work/headers"
ok "and leaves nothing behind" has_data
call_early etcdserverpb.KV/Nope application/grpc
ok "unknown method is Unimplemented" says 'grpc-status: 12' "$work/headers"
grpc etcdserverpb.KV/Put "0a" >/dev/null
ok "a malformed message is Internal" says 'grpc-status: 13' "$work/headers"
call_early etcdserverpb.KV/Put text/plain
ok "a wrong content type is refused" says '415' "$work/headers"

# --- automatic compaction -------------------------------------------------------------------------------
is_compacted() { curl -s "$url/metrics" | awk '/^etcd_debugging_mvcc_compact_revision/ { print ($2 >= 3 ? "yes" : "no") }'; }
compacted() { [ "$(is_compacted)" = yes ]; }
stop
start "$work/compacting" --auto-compaction-retention 1s
put
put
ok "history within the retention stays" prints no is_compacted
sleep 2.6
ok "history older than the retention goes" compacted
ok "and the newest version stays" has_data
stop
timeout 10 "$kedge" serve --data-dir "$work/compacting" --listen-client-urls "$url" --advertise-client-urls "$url" \
	--auto-compaction-retention soon 2>"$work/second"
ok "a retention that is none is refused" [ $? = 2 ]
ok "and named" says 'auto-compaction-retention: .*"soon"' "$work/second"
start "$work/data"

# --- bad input to the port ------------------------------------------------------------------------
head -c 100000 /dev/urandom | timeout 5 curl -s --http0.9 -X "$(printf 'A%.0s' {1..50})" --data-binary @- $url/ -o /dev/null
exec 7<>/dev/tcp/127.0.0.1/$port; printf '\x16\x03\x01\x02' >&7 # half a TLS hello on plaintext
exec 8<>/dev/tcp/127.0.0.1/$port; head -c 3000 /dev/urandom >&8 2>/dev/null
ok "garbage holds up nobody" [ "$(curl -s -m 5 $url/livez)" = ok ]
exec 7>&- 8>&-

# --- a second server, a busy port -------------------------------------------------------------------
other=http://127.0.0.1:$(free_port)
timeout 10 "$kedge" serve --data-dir "$work/data" --listen-client-urls "$other" --advertise-client-urls "$other" 2>"$work/second"
ok "a second server on the same data is refused" [ $? = 1 ]
ok "naming the one that has it" says "pid $pid" "$work/second"
timeout 10 "$kedge" serve --data-dir "$work/data2" --listen-client-urls "$url" --advertise-client-urls "$url" 2>"$work/second"
ok "a busy port is refused" [ $? = 1 ]
ok "in the words launchers wait for" says 'bind: address already in use' "$work/second"

# --- stop, kill, start again --------------------------------------------------------------------------
stop
ok "SIGTERM ends with status 0" [ $? = 0 ]
ok "starts again" start "$work/data"
ok "with the data" has_data
put
kill -9 $pid
wait $pid 2>/dev/null
ok "starts after kill -9" start "$work/data"
ok "and still has the data" has_data

# --- snapshot -----------------------------------------------------------------------------------------
"$kedge" snapshot save "$work/snap" --data-dir "$work/data" >"$work/out" 2>&1
ok "snapshot save while it runs" [ $? = 0 ]
"$kedge" snapshot status "$work/snap" >"$work/out" 2>&1
ok "snapshot status" says '1 key,' "$work/out"
"$kedge" snapshot restore "$work/snap" --data-dir "$work/restored" >"$work/out" 2>&1
ok "snapshot restore" [ $? = 0 ]
ok "the restore asks for a new controller manager" grep -q "restart kube-controller-manager" "$work/out"
"$kedge" snapshot restore "$work/snap" --data-dir "$work/restored" >"$work/out" 2>&1
ok "restore does not overwrite" [ $? = 1 ]
mkdir "$work/nightly"
touch "$work/nightly"/kedge-2026010{1,2,3}T030000Z.db "$work/nightly/mine.db"
"$kedge" snapshot save "$work/nightly" --keep 2 --data-dir "$work/data" >"$work/out" 2>&1
ok "a snapshot into a folder" says 'revision [0-9]*, 1 key,' "$work/out"
ok "removes the oldest, and nothing else" [ "$(cd "$work/nightly" && ls | sed 's/-2026.*Z\.db/-TIME/;s/-20[0-9T]*Z.db/-TIME/' | tr '\n' ' ')" = "kedge-TIME kedge-TIME mine.db " ]
ok "of the old ones the newest stays" [ -e "$work/nightly/kedge-20260103T030000Z.db" ]
rm "$work/nightly"/kedge-*
touch "$work/nightly"/kedge-2999010{1,2}T030000Z.db
"$kedge" snapshot save "$work/nightly" --keep 2 --data-dir "$work/data" >"$work/out" 2>&1
saved=$(sed -n 's/^Snapshot saved at //p' "$work/out")
ok "with a clock that is behind the new one stays" [ -s "${saved:-none}" ]
ok "and an older one goes" [ "$(ls "$work/nightly"/kedge-* | wc -l)" = 2 ]
touch "$work/nightly"/{kedge-20260101T030000Z.db.part,kedge-20260102T030000Z.db.kedge.part,mine.db.part}
printf 'data-dir: %s\ncert-file: /not/for/this/user\n' "$work/data" >"$work/nightly.yaml"
read -ra nightly < <(sed -n "s|^ExecStart=/usr/bin/kedge ||; T; s|/var/lib/kedge/snapshots|$work/nightly|; s|/etc/kedge/kedge.yaml|$work/nightly.yaml|; p" \
	"$(dirname "${BASH_SOURCE[0]}")/../../deploy/systemd/kedge-snapshot.service")
"$kedge" "${nightly[@]}" >"$work/out" 2>&1
ok "the nightly unit saves the data folder that is configured" says ' 1 key,' "$work/out"
ok "what killed runs left goes, and nothing else" [ "$(cd "$work/nightly" && echo ./*.part)" = ./mine.db.part ]
"$kedge" snapshot save "$work/snap" --config-file "$work/none.yaml" >"$work/out" 2>&1
ok "a configuration that is not there is exit status 2" [ $? = 2 ]
ok "and is named" says 'none.yaml' "$work/out"
"$kedge" snapshot save "$work/nightly" --keep 0 --data-dir "$work/data" >"$work/out" 2>&1
ok "to keep none is exit status 2" [ $? = 2 ]
echo rubbish >"$work/rubbish"
"$kedge" snapshot restore "$work/rubbish" --data-dir "$work/r2" >"$work/out" 2>&1
ok "restore refuses a foreign file" [ $? = 1 ]
ok "and makes nothing" [ ! -e "$work/r2/kedge.db" ]
cluster_id() { grpc etcdserverpb.KV/Range 0a0161 | cut -c 5-22; }
before=$(cluster_id)
stop
ok "the restored store starts" start "$work/restored"
ok "with the data" has_data
curl -s $url/metrics >"$work/out"
after=$(cluster_id)
ok "as another cluster, so that no client mistakes it" [ "${#after}" = 18 ] && ok "than it was" [ "$before" != "$after" ]
ok "at a higher revision" awk '/^etcd_debugging_mvcc_current_revision/ { exit !($2 > 1000000000) }' "$work/out"
stop

# --- data directories that are not ours -----------------------------------------------------------------
refused() { # NAME DIR TEXT [STATUS]
	timeout 10 "$kedge" serve --data-dir "$2" --listen-client-urls "$url" --advertise-client-urls "$url" 2>"$work/out"
	ok "$1 is refused" [ $? = "${4:-1}" ]
	ok "$1 is explained" says "$3" "$work/out"
}
touch "$work/file"
refused "a file as data folder" "$work/file" "not a folder\|not a directory"
mkdir "$work/foreign" && sqlite3 "$work/foreign/kedge.db" 'create table t(x); insert into t values(1)' 2>/dev/null ||
	printf 'SQLite format 3\0 but not really' >"$work/foreign/kedge.db"
refused "a foreign database" "$work/foreign" "kedge.db"
mkdir "$work/corrupt" && head -c 20000 /dev/urandom >"$work/corrupt/kedge.db"
refused "a corrupt database" "$work/corrupt" "kedge.db" 4 # no restart mends it
mkdir -p "$work/etcdish/member/snap" && touch "$work/etcdish/member/snap/db"
refused "an etcd data folder" "$work/etcdish" "etcd"

# --- sockets and TLS --------------------------------------------------------------------------------------
pki() {
	cd "$work" || exit 1
	openssl ecparam -genkey -name prime256v1 -noout -out ca.key
	openssl req -x509 -new -key ca.key -subj /CN=test-ca -days 2 -out ca.crt
	for n in server client; do
		openssl ecparam -genkey -name prime256v1 -noout -out $n.key
		openssl req -new -key $n.key -subj /CN=$n -out $n.csr
		printf 'subjectAltName=IP:127.0.0.1,DNS:localhost\n' >ext
		openssl x509 -req -in $n.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 -extfile ext -out $n.crt
	done
	cd - >/dev/null || exit 1
}
pki 2>/dev/null
sock=$work/k.sock
plain=$url
url=https://127.0.0.1:$port
tls="--cacert $work/ca.crt"
timeout 10 "$kedge" serve --data-dir "$work/tls" --listen-client-urls "$url,unix://$sock" --advertise-client-urls "$url" \
	--listen-metrics-urls "$plain" --cert-file "$work/server.crt" --key-file "$work/server.key" 2>"$work/second" 
ok "a port listened to twice is refused" [ $? = 2 ]
timeout 10 "$kedge" serve --data-dir "$work/tls" --listen-client-urls "$url" --advertise-client-urls "$url" \
	--cert-file "$work/none.crt" --key-file "$work/server.key" 2>"$work/second"
ok "a certificate that is not there ends the start" [ $? = 1 ]
ok "and is named" says 'cannot use the certificate (--cert-file) .*none.crt: No such file' "$work/second"
# A disk without room, in a mount namespace of its own; as root, or where users may have one.
if unshare -m true 2>/dev/null; then
	mkdir "$work/full"
	unshare -m sh -c 'mount -t tmpfs -o size=8k none "$0" && head -c 8192 /dev/zero >"$0/fill"
		exec timeout 10 "$1" serve --data-dir "$0" --listen-client-urls "$2" --advertise-client-urls "$2"' \
		"$work/full" "$kedge" "$plain" 2>"$work/second"
	ok "a full disk ends the start" [ $? = 1 ]
	ok "and is named" says 'kedge.db: the disk is full' "$work/second"
fi
ok "serves TLS and a unix socket" start "$work/tls" --listen-client-urls "$url,unix://$sock" \
	--cert-file "$work/server.crt" --key-file "$work/server.key" \
	--trusted-ca-file "$work/ca.crt" --client-cert-auth
ends=$(date +%s -d "$(openssl x509 -in "$work/server.crt" -noout -enddate | cut -d= -f2)")
curl -s --unix-socket "$sock" http://localhost/metrics >"$work/out"
ok "a metric has the end of its certificate" says "^kedge_certificate_expiry_timestamp_seconds{file=.cert-file.} $ends" "$work/out"
ok "refuses a client without certificate" fails curl -s $tls $url/livez
ok "and goes on serving" prints ok curl -s --unix-socket "$sock" http://localhost/livez
ok "HTTP/1.1 over TLS" [ "$(curl -s --http1.1 $tls --cert $work/client.crt --key $work/client.key $url/livez)" = ok ]
ok "HTTP/2 over TLS" [ "$(curl -s --http2 $tls --cert $work/client.crt --key $work/client.key $url/livez)" = ok ]
exec 7<>/dev/tcp/127.0.0.1/$port; printf '\x16\x03\x01\x02' >&7 # half a hello, left hanging
ok "half a TLS hello holds up nobody" [ "$(curl -s -m 5 $tls --cert $work/client.crt --key $work/client.key $url/livez)" = ok ]
exec 7>&-
ok "the unix socket answers" [ "$(curl -s --unix-socket "$sock" http://localhost/livez)" = ok ]
serial() { openssl s_client -connect 127.0.0.1:$port -cert "$work/client.crt" -key "$work/client.key" </dev/null 2>/dev/null | openssl x509 -noout -serial; }
before=$(serial)
pki 2>/dev/null # new CA too, so only the server certificate is compared
after=$(serial)
ok "a renewed certificate is served without restart" [ -n "$after" ] && ok "and differs" [ "$before" != "$after" ]
stop
ok "the socket file is removed" [ ! -e "$sock" ]

# --- the configuration file -------------------------------------------------------------------------------
url=$plain
printf 'data-dir: %s\nlisten-client-urls: %s\nadvertise-client-urls: %s\nlog-level: warn\n' "$work/data" "$url" "$url" >"$work/conf.yaml"
"$kedge" serve --config-file "$work/conf.yaml" 2>"$work/log" &
pid=$!
pids+=("$pid")
for _ in $(seq 50); do [ "$(curl -s $url/livez)" = ok ] && break; sleep 0.1; done
ok "serves from a configuration file" has_data
stop
printf 'data-dir: [\n' >"$work/conf.yaml"
timeout 10 "$kedge" serve --config-file "$work/conf.yaml" 2>"$work/out"
ok "a broken configuration file is exit status 2" [ $? = 2 ]
ok "and its line is named" says 'line ' "$work/out"

# --- what is taken over while it runs ----------------------------------------------------------------------
printf 'rules:\n  - {key: secrets, flow: never, why: they stay}\n' >"$work/live.yaml"
reloadable() { # LOG-LEVEL [LINE]
	printf 'data-dir: %s\nlisten-client-urls: %s\nadvertise-client-urls: %s\nlog-level: %s\nsync-listen: 127.0.0.1:%s\nsync-rules: %s\n%s\n' \
		"$work/live" "$url" "$url" "$1" "$live_port" "$work/live.yaml" "${2:-}" >"$work/conf.yaml"
}
logs() { for _ in $(seq 100); do grep -q -- "$1" "$work/log" && return; sleep 0.05; done; return 1; }
live_port=$(free_port)
reloadable info
"$kedge" serve --config-file "$work/conf.yaml" 2>"$work/log" &
pid=$!
pids+=("$pid")
ok "a hub with rules serves" logs 'ready to serve client requests'
reloadable debug 'max-txn-ops: 7'
printf 'rules:\n  - {key: secrets, flow: up, why: they go}\n' >"$work/live.yaml"
kill -HUP $pid
ok "a reload takes over the log level" logs '"log-level": *"debug"'
ok "and the rules" logs 'new rules are in effect'
ok "and names what takes a restart" logs 'a restart.*max-txn-ops"'
printf 'rules:\n  - {key: secrets, flow: sideways}\n' >"$work/live.yaml"
kill -HUP $pid
ok "wrong rules are named, and the former stay" logs 'keeping the previous rules.*sideways'
reloadable loud
kill -HUP $pid
ok "a wrong configuration, too" logs 'configuration.*line 4: log-level'
ok "and it serves on" [ "$(curl -s $url/livez)" = ok ]
stop

# --- the sites of a hub -----------------------------------------------------------------------------------
mkdir "$work/hub"
site() { "$kedge" site "$@" --data-dir "$work/hub" >"$work/out" 2>"$work/second"; }
site list
ok "a folder that is no hub has no list" [ $? = 1 ]
ok "and is said to be none" says 'not the data directory of a hub' "$work/second"
ok "and stays none" [ ! -e "$work/hub/sync" ]
site add berlin
ok "the first token needs an address" [ $? = 1 ]
ok "which is asked for" says '--address HOST:PORT' "$work/second"
site add berlin --address hub.example.com:2390 --address=10.0.0.1:2390 --valid 30m
ok "site add" [ $? = 0 ]
ok "prints one line, a token" eval '[ "$(wc -l <"$work/out")" = 1 ] && grep -qxE "kedge1\.[A-Za-z0-9_-]{500,}" "$work/out"'
ok "and tells how to use it" says 'kedge join -' "$work/second"
# shellcheck disable=SC2034 # in the eval below
token=$(sed 's/^kedge1\.//' "$work/out")
ok "names the hub's certificate in the token" eval 'ca=$(openssl x509 -in "$work/hub/sync/ca.pem" -outform DER | xxd -p | tr -d "\n")
	printf %s "$token===" | tr -- -_ +/ | base64 -d 2>/dev/null | xxd -p | tr -d "\n" | grep "$ca" >/dev/null'
ok "only the owner reads the hub's identity" [ "$(stat -c %a "$work"/hub/sync/* | sort -u)" = 600 ]
ok "nor its folder" [ "$(stat -c %a "$work/hub/sync")" = 700 ]
ok "the hub's certificate is by its CA" eval 'openssl x509 -in "$work/hub/sync/ca.pem" -out "$work/hub-ca.crt" &&
	openssl verify -purpose sslserver -verify_hostname kedge-hub -CAfile "$work/hub-ca.crt" "$work/hub/sync/hub.pem" >/dev/null'
ok "and valid where the clock says 1970" openssl verify -attime 3600 -CAfile "$work/hub-ca.crt" "$work/hub/sync/hub.pem" >/dev/null
site add paris --profile shared --output json
ok "the next token has the same addresses" [ $? = 0 ]
ok "the profile shared gets a warning" says deprecated "$work/second"
ok "and JSON is JSON" eval '[ "$(jq -r .name "$work/out")" = paris ] && [ "$(jq .validSeconds "$work/out")" = 86400 ]'
site list
ok "site list" says '^berlin  *invited  *twin  *20' "$work/out"
site list --output json
ok "as JSON, too" eval '[ "$(jq -r ".[1].profile" "$work/out")" = shared ] && [ "$(jq length "$work/out")" = 2 ]'
site add Berlin
ok "a name that is no DNS label is refused" [ $? = 1 ]
ok "with what is wrong" says 'upper-case' "$work/second"
site add rome --valid soon
ok "a time that is none is exit status 2" [ $? = 2 ]
site list --valid 2h
ok "a flag of another verb is exit status 2" [ $? = 2 ]
site replace rome
ok "a site that is not there is not replaced" [ $? = 1 ]
site replace berlin --output json
ok "site replace" [ "$(jq -r .name "$work/out")" = berlin ]
site replace berlin --profile shared
ok "a site keeps its profile" [ $? = 2 ]
site rotate-ca
ok "a hub has one CA" says 'has one CA' "$work/out"
site rotate-ca --begin
ok "and gets another, for which those with a token wait" says 'the old and the new CA.*: berlin, ' "$work/out"
site rotate-ca --begin
ok "one at a time" [ $? = 1 ]
site rotate-ca --end
ok "until somebody ends it" says 'has one CA' "$work/out"
site remove berlin
ok "site remove" [ $? = 0 ]
site remove berlin
ok "once" [ $? = 1 ]
for n in 1 2 3 4; do "$kedge" site add "many-$n" --data-dir "$work/hub" >"$work/many-$n" 2>/dev/null & many[n]=$!; done
for n in 1 2 3 4; do wait "${many[n]}"; done
site list
ok "adds at once lose nothing" [ "$(grep -c '^many-' "$work/out")" = 4 ]
echo 'site: ?' >>"$work/hub/sync/sites.txt"
site list
ok "a list that was edited wrongly is refused" [ $? = 1 ]
ok "with file and line" says 'sites.txt, line [0-9]*: ' "$work/second"

# --- joining a hub --------------------------------------------------------------------------------------
port=$(free_port)
url=http://127.0.0.1:$port
sync=127.0.0.1:$(free_port)
join() { timeout 30 "$kedge" join "$@" >"$work/out" 2>"$work/second"; }
mkdir "$work/hub2"
ok "a hub starts" start "$work/hub2" --sync-listen "$sync"
"$kedge" site add berlin --data-dir "$work/hub2" --address "$sync" >"$work/token" 2>"$work/second"
join "$(sed 's/.$//' "$work/token")" --data-dir "$work/site"
ok "a torn token is refused" [ $? = 1 ]
ok "and called incomplete" says 'incomplete' "$work/second"
join - --data-dir "$work/site" <"$work/token"
ok "join" [ $? = 0 ]
ok "makes a site" says '^site: berlin' "$work/site/sync/site.pem"
ok "with a certificate by the hub's CA" eval 'openssl x509 -in "$work/hub2/sync/ca.pem" -out "$work/hub-ca.crt" &&
	openssl verify -purpose sslclient -CAfile "$work/hub-ca.crt" "$work/site/sync/site.pem" >/dev/null'
timeout -k 2 5 "$kedge" serve --data-dir "$work/site" --listen-client-urls "$url" --advertise-client-urls "$url" 2>"$work/second"
ok "a site whose port is busy ends, too" [ $? = 1 ]
join "$(cat "$work/token")" --data-dir "$work/site"
ok "a site does not join twice" [ $? = 1 ]
ok "without --replace" says '--replace' "$work/second"
join --hub hub.example.com:2390 --hub=10.0.0.1:2390 --data-dir "$work/site"
ok "a hub that has moved" [ $? = 0 ]
ok "the answer names all its addresses" says 'hub.example.com:2390, 10.0.0.1:2390' "$work/out"
ok "is found where it is now" [ "$(grep -a '^hub: ' "$work/site/sync/site.pem" | tr -d '\n')" = "hub: hub.example.com:2390hub: 10.0.0.1:2390" ]
join --hub hub.example.com:2390 --output=json --data-dir "$work/site"
ok "--output takes its value as the other flags do" says '^{"hub":"hub.example.com:2390"}' "$work/out"
join --hub hub.example.com --data-dir "$work/site"
ok "an address needs a port" says 'host:port' "$work/second"
join --hub hub.example.com:2390 --data-dir "$work/hub2"
ok "only a site has a hub" says 'is itself a hub' "$work/second"
join "$(cat "$work/token")" --data-dir "$work/thief"
ok "a token serves one site" [ $? = 1 ]
ok "and the second is told" says 'was already used' "$work/second"
"$kedge" site add berlin --data-dir "$work/hub" --address "$sync" >/dev/null 2>&1
sed -i '$d' "$work/hub/sync/sites.txt" # mended
"$kedge" site add berlin --data-dir "$work/hub" --address "$sync" >"$work/token" 2>"$work/second"
join - --data-dir "$work/thief" <"$work/token"
ok "another hub's token leads nowhere" [ $? = 1 ]
ok "for this is not its hub" says 'certificate verify failed' "$work/second"
ends_soon() { timeout 10 tail --pid="$pid" -f /dev/null; }
kill -TERM "$pid"
ok "a hub ends when it is told" ends_soon
kill -9 "$pid" 2>/dev/null
wait "$pid"
ok "with status 0" [ $? = 0 ]
printf 'profile: shared\nrules:\n- {key: secrest, flow: never}\ngates: {sites: [{site: berlni, secrets: hold}]}\n' \
	>"$work/rules.yaml"
ok "a rule file that is for nobody here is taken" start "$work/hub2" --sync-listen "$sync" --sync-rules "$work/rules.yaml"
ok "but the log has its doubts on names" says 'did you mean secrets' "$work/log"
ok "... on the profile" says 'the rule file has no effect' "$work/log"
ok "... and on sites" says 'gates for an unknown site.*berlni' "$work/log"
"$kedge" status --data-dir "$work/hub2" --output json >"$work/warnings"
ok "status has the warnings" says 'gates for an unknown site.*berlni' "$work/warnings"
"$kedge" config check --data-dir "$work/hub2" --sync-listen "$sync" --sync-rules "$work/rules.yaml" >"$work/warnings"
ok "config check accepts the rule file" [ $? = 0 ]
ok "... and has the warnings" says 'gates for an unknown site.*berlni' "$work/warnings"
"$kedge" config check --data-dir "$work/not-joined" --sync-rules "$work/rules.yaml" >"$work/warnings"
ok "... also before a site joins" says 'did you mean secrets' "$work/warnings"
stop

# --- repair, while another process reads ------------------------------------------------------------
ok "a server to be killed starts" start "$work/read"
put
"$kedge" snapshot save "$work/sound" --data-dir "$work/read" >"$work/out" 2>&1
mkfifo "$work/reads" "$work/enough"
python3 - "$work" <<'END' &
import sqlite3, sys
work = sys.argv[1]
db = sqlite3.connect(f"file:{work}/read/kedge.db?mode=ro", uri=True, isolation_level=None)
db.execute("BEGIN")
db.execute("SELECT count(*) FROM log").fetchone()
open(work + "/reads", "w").close()
open(work + "/enough").close()
END
reader=$!
timeout 20 cat "$work/reads"
put
kill -9 "$pid"
wait "$pid" 2>/dev/null
"$kedge" repair --data-dir "$work/read" --from "$work/sound" >"$work/out" 2>&1
ok "a repair leaves what another process reads" says 'another process is reading' "$work/out"
timeout 20 sh -c ': >"$1"' - "$work/enough"
wait $reader
"$kedge" repair --data-dir "$work/read" --from "$work/sound" >"$work/out" 2>&1
ok "and goes through after it" [ $? = 0 ]

count_end
