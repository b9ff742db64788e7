#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# doors.sh [KEDGE] : who gets in. The configuration that new installations begin with, the certificates that a server
# makes, and the user that it goes on as.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
top=$(realpath "$(dirname "$0")/../..")
chmod 755 "$work" # the folder is no door
cd "$work" || exit 1
probe=$(free_port) page=$(free_port)

# --- as it is installed ---------------------------------------------------------------------------------
sed "s|/var/lib/kedge|$work/lib|; s|/run/kedge|$work|; s|:2379\b|:$port|g; s|:2381\b|:$probe|; s|:2391\b|:$page|" \
	"$top/deploy/kedge.yaml" >kedge.yaml
as_installed() {
	rm -f log
	"$kedge" serve --config-file kedge.yaml 2>log &
	pid=$!
	pids+=("$pid")
	until_true 10 grep -q 'ready to serve client requests' log
}
tls=$work/lib/tls
key=/etcdserverpb.KV
friend() { curl -s -m 5 --cacert $tls/ca.crt --cert $tls/client.crt --key $tls/client.key "$@"; }
# call CURL... METHOD-URL : one gRPC request from stdin; curl 7.88 loses answers now and then
call() {
	cat >request
	rm -f answer
	for _ in 1 2 3 4 5; do
		"$@" -H 'content-type: application/grpc' -H 'te: trailers' --data-binary @request -o answer 2>/dev/null
		[ ! -s answer ] || break
	done
	cat answer 2>/dev/null
}
range() { printf '\0\0\0\0\3\x0a\1a'; }
ok "the packaged configuration serves" as_installed
ok "a client with the certificate that was made writes" [ -n "$(
	printf '\0\0\0\0\x0b\x0a\1a\x12\6needle' | call friend --http2 "https://127.0.0.1:$port$key/Put" | xxd -p)" ]
ok "and reads" grep -q needle <(range | call friend --http2 "https://localhost:$port$key/Range")
ok "so does root through the unix socket" grep -q needle \
	<(range | call curl -s -m 5 --http2-prior-knowledge --unix-socket "$work/kedge.sock" "http://x$key/Range")
is_turned_away() { # CURL-ARGUMENT...: by a server that still answers others
	range | call curl -s -m 5 "$@" >refusal
	! grep -a needle refusal && friend -f "https://127.0.0.1:$port/health" >/dev/null
}
ok "without a certificate nobody does" is_turned_away -k --http2 "https://127.0.0.1:$port$key/Range"
ok "nor in the clear" is_turned_away --http2-prior-knowledge "http://127.0.0.1:$port$key/Range"
if [ "$(id -u)" = 0 ]; then
	stranger() { setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }
	ok "the files are for root" eval '! stranger cat "$tls/client.key" 2>/dev/null'
	ok "and so is the socket" eval '! stranger curl -s -m 5 --unix-socket "$work/kedge.sock" http://x/health'
fi
ok "probes need no certificate" [ "$(curl -s -m 5 "http://127.0.0.1:$probe/health")" = '{"health":"true","reason":""}' ]
ok "the log warns of nothing" omits "warn.*(certificate|client-cert-auth)|discouraged" grep -v "rejected connection" log
stop
before=$(cat $tls/*)
ok "it starts again" as_installed
ok "with the same certificates" [ "$(cat $tls/*)" = "$before" ]
stop

# --- what goes wrong ------------------------------------------------------------------------------------
cp $tls/server.crt $tls/server.key .
printf '%s\n' 'client-transport-security:' "  cert-file: $work/server.crt" "  key-file: $work/server.key" >>kedge.yaml
ok "with a certificate of one's own" as_installed
ok "... clients still need theirs" eval '! curl -sk -m 5 "https://127.0.0.1:$port/health"'
ok "... and get in" [ "$(friend "https://127.0.0.1:$port/health")" = '{"health":"true","reason":""}' ]
stop
echo broken >$tls/ca.crt
as_installed
ok "a broken CA is named and stays" says "cannot use .*ca.crt" log
start "$work/warned" --client-cert-auth --cert-file=x --key-file=x
ok "http beside client-cert-auth is open, and the log says so" says 'client-cert-auth does not apply to http' log
ok "a client without a certificate writes there" curl -sf -m 5 -o answer "http://127.0.0.1:$port/v3/kv/put" -d '{"key":"YQ=="}'
stop

# --- as whom --------------------------------------------------------------------------------------------
if [ "$(id -u)" = 0 ]; then
	user() { stat -c %u "/proc/$pid"; }
	mkdir theirs ours
	chown 12345:23456 theirs
	start "$work/theirs/new/data" --run-as-owner
	ok "root goes on as the owner of the folder" [ "$(user)" = 12345 ]
	ok "to whom all of it belongs" [ "$(stat -c %u:%g theirs/new/data/kedge.db)" = 12345:23456 ]
	stop
	start "$work/ours/data" --run-as-owner
	ok "and as root where root owns it" [ "$(user)" = 0 ]
	stop
fi
count_end
