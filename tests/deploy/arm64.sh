#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# arm64.sh : the program of the other architecture, cross-built, run under qemu's user mode: it serves, takes
# writes, stops, and starts again with what it had.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
[ "$(dpkg --print-architecture)" = amd64 ] || skip "crossing is tried from amd64 to arm64 alone"
deploy/deps.sh deploy || skip "the cross compiler cannot be installed here"
need_tool qemu-aarch64-static qemu-user-static
deploy/dist.sh "$VERSION" arm64 >/dev/null || skip "the cross build fails: is Debian's archive reachable?"
kedge=build/dist/$VERSION/arm64/kedge
ok "it is of arm64" grep -q AArch64 <(readelf -h "$kedge")
ok "it needs no loader and no library" omits 'INTERP|NEEDED' readelf -l -d "$kedge"
ok "it has 20 MB at most: $(stat -c %s "$kedge")" [ "$(stat -c %s "$kedge")" -le 20000000 ]
ok "it says what it is" grep -q 'aarch64' <(qemu-aarch64-static "$kedge" version)
ok "its bill of materials is of the other architecture's libraries" [ "$(jq '.packages | length' "build/dist/$VERSION/arm64/kedge.spdx.json")" -gt 8 ]

work=$(mktemp -d)
trap '[ -z "${pid:-}" ] || kill -9 "$pid" 2>/dev/null; rm -rf "$work"' EXIT
port=$(free_port)
url=http://127.0.0.1:$port
start() {
	qemu-aarch64-static "$kedge" serve --data-dir "$work/data" --listen-client-urls "$url" --advertise-client-urls "$url" 2>"$work/log" &
	pid=$!
	for _ in $(seq 150); do
		[ "$(curl -s -m 2 "$url/livez")" = ok ] && return
		kill -0 "$pid" 2>/dev/null || break
		sleep 0.1
	done
	tail -n 3 "$work/log"
	return 1
}
put() {
	for _ in 1 2 3 4 5; do
		printf '\0\0\0\0\6\x0a\1a\x12\1b' | curl -s -m 10 --http2-prior-knowledge -H 'content-type: application/grpc' -H 'te: trailers' \
			--data-binary @- -o /dev/null -D - "$url/etcdserverpb.KV/Put" | grep 'grpc-status: 0' >/dev/null && return
	done
	return 1
}
keys() { curl -s -m 5 "$url/metrics" | awk '/^etcd_debugging_mvcc_keys_total/ { print $2 + 0 }'; }
ok "it serves" start
ok "it takes a write" put
kill -TERM "$pid"
wait "$pid"
ok "it stops with status 0" [ $? = 0 ]
ok "it starts again" start
ok "with what it had" [ "$(keys)" = 1 ]
kill -TERM "$pid"
wait "$pid"
"build/dist/$VERSION/amd64/kedge" check --data-dir "$work/data" >"$work/out" 2>&1
ok "its data is sound to a kedge of amd64" grep -q 'no corruption' "$work/out"
count_end
