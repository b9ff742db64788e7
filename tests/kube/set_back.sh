#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# set_back.sh [KEDGE] : a kube-apiserver runs on while the database below it is replaced by an older copy. It must
# list anew and show what is there, not what it remembers. First the test sees that it would notice: without the
# file that remembers what was seen, the apiserver goes on with objects that are gone.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../lib/lib.sh"
kedge=$(realpath "${1:-$here/../../build/kedge}")
: "${KUBE_BIN:=$("$here/build.sh" | sed -n 's/^KUBE_BIN=//p')}"
[ -x "$KUBE_BIN/kube-apiserver" ] || skip "there is no kube-apiserver"
export KUBE_BIN KWOK_BIN=${KWOK_BIN:-$KUBE_BIN}
work=$(mktemp -d)
passed=0 failed=0
trap '"$here/cluster.sh" stop "$work" >/dev/null 2>&1; "$here/store.sh" kill "$work" >/dev/null 2>&1; rm -rf "$work"' EXIT

ok() { # NAME CONDITION...
	local name=$1
	shift
	if "$@"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "FAILED: $name"
	fi
}
api() { # PATH [curl's arguments...]
	local path=$1 pki=$work/pki
	shift
	curl -s -m 10 --cacert "$pki/ca.crt" --cert "$pki/admin.crt" --key "$pki/admin.key" "$server$path" "$@"
}
maps=/api/v1/namespaces/default/configmaps
create() { # FIRST LAST
	local i
	for i in $(seq "$1" "$2"); do
		until api $maps -H 'content-type: application/json' -d "{\"metadata\":{\"name\":\"map$i\"}}" |
			grep "\"map$i\"" >/dev/null; do
			sleep 0.2
		done
	done
}
# As the watch cache has them: no question to the store.
cached() { api "$maps?resourceVersion=0" | grep -c '"name": "map'; }
shows() { [ "$(cached)" = "$1" ]; }

"$here/store.sh" init "$work" kedge "$kedge" plain "$work/pki"
"$here/store.sh" start "$work"
# shellcheck source=/dev/null
. "$work/store.env"
"$here/cluster.sh" apiserver "$work" "$STORE_ENDPOINT"
server=https://127.0.0.1:$(sed -n 's/^api_port=//p' "$work/cluster.env")

create 1 5
"$here/store.sh" stop "$work"
cp "$work/data/kedge.db" "$work/older"
"$here/store.sh" start "$work"
create 6 8
ok "the apiserver shows what was written" until_true 30 shows 8

# replace : the server is killed, and the older copy takes the place of its database.
replace() {
	"$here/store.sh" kill "$work"
	rm -f "$work"/data/kedge.db-*
	cp "$work/older" "$work/data/kedge.db"
}
cp "$work/data/kedge.seen" "$work/seen"
replace
rm "$work/data/kedge.seen"
"$here/store.sh" start "$work"
sleep 10 # an apiserver is back within three
ok "without a memory it goes on with what is gone" shows 8

replace
cp "$work/seen" "$work/data/kedge.seen"
"$here/store.sh" start "$work"
ok "with it, it lists anew" until_true 60 shows 5
create 9 9
ok "and follows what is written" until_true 30 shows 6
ok "it was the same apiserver all the time" alive_file "$work/apiserver.pid"

echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
