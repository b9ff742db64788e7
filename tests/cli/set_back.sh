#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# set_back.sh [KEDGE] : a store whose database is older than what its clients have seen, or gone: it says so, goes
# on at a revision that nobody has seen, and a watch from before is told to list anew.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
data=$work/data
revision() { curl -s "$url/metrics" | awk '/^etcd_debugging_mvcc_current_revision/ { printf "%d", $2 }'; }
cluster() { grpc etcdserverpb.Cluster/MemberList "" | cut -c 7-22; } # of the header
die_at_once() { kill -9 "$pid"; wait "$pid" 2>/dev/null; }
warned() { says "\"level\":\"warn\".*$1" "$work/log"; }
silent() { ! grep '"level":"warn"' "$work/log"; }
# watch REVISION : what a watch of "a" from there on is told within a second, in hex
watch() {
	local request
	request=0a0161$(printf '18%02x%02x%02x%02x%02x' $(($1 & 127 | 128)) $(($1 >> 7 & 127 | 128)) $(($1 >> 14 & 127 | 128)) \
		$(($1 >> 21 & 127 | 128)) $(($1 >> 28 & 127)))
	request=$(printf '0a%02x%s' $((${#request} / 2)) "$request")
	{ printf '00%08x%s' $((${#request} / 2)) "$request" | xxd -r -p; } |
		curl -s -m 1 --http2-prior-knowledge -H 'content-type: application/grpc' -H 'te: trailers' \
			--data-binary @- "$url/etcdserverpb.Watch/Watch" | xxd -p -c 100000
}
compacted() { watch "$1" | grep 200128 >/dev/null; } # canceled, compact_revision
suspected() { watch 900000 >/dev/null; grep 'a client watches from a revision far above' "$work/log"; }

start "$data"
ok "a new store has nothing to warn of" silent
for _ in 1 2 3 4; do put; done
before=$(cluster)
die_at_once
start "$data"
ok "a kill loses nothing" [ "$(revision)" = 5 ]
ok "and is nothing to warn of" silent
ok "the cluster stays the same" [ "$(cluster)" = "$before" ]
put
ok "the revision is recorded after the answer" until_true 20 grep -q 'revision 0*6 ' "$data/kedge.seen"
die_at_once
rm "$data"/kedge.db-wal "$data"/kedge.db-shm
ok "without its WAL it starts" start "$data"
ok "and says what is lost" warned 'older than the revision that clients have seen.*"revision-seen":6'
ok "at a revision that nobody has seen" [ "$(revision)" -gt 1000000000 ]
ok "as another cluster" prints_other "$before" cluster
ok "a watch from before lists anew" until_true 20 compacted 7
stop
start "$data"
ok "the next start has nothing to say" silent
stop
cp "$data/kedge.db" "$work/last-night"
start "$data"
put
stop
cp "$work/last-night" "$data/kedge.db"
start "$data"
ok "a copy from last night is noticed" warned 'older than the revision that clients have seen'
ok "and put above all that was seen" [ "$(revision)" -gt 2000000000 ]
stop
rm "$data/kedge.db"
start "$data"
ok "a database that is gone is noticed" warned 'database that clients used is missing'
ok "and its clients list anew" until_true 20 compacted "$(($(revision) - 1000000))"
stop

# A folder that was copied back whole agrees with itself; its clients do not.
start "$work/young"
watch 900 >/dev/null
ok "to wait for the near future is allowed" silent
ok "a client that has seen a newer copy is heard" until_true 20 suspected
stop
count_end
