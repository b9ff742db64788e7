#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# mirrors.sh [ROUNDS] : hubs over one etcd take a site from each other and are killed, while others write its
# objects, and delete and make them anew. Afterwards what is known of each object fits its value. Ends with
# "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
rounds=${1:-6}
build=${BUILD:-$here/../../../build/release}

etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1) || exit $?
[ -n "$etcd_bin" ] || exit "$SKIPPED"
work=$(mktemp -d)
stop_all() {
	local file
	touch "$work/over"
	for file in "$work"/hub*.pid "$work/writer.pid"; do end_process "$file" KILL; done
	members_stop
	rm -rf "$work"
}
trap stop_all EXIT
members_start
etcdctl=("${bare[@]}" "$etcd_bin/etcdctl" --endpoints "$(members_endpoints)")

# A ConfigMap, written, written over, or deleted.
write() {
	local key=/sites/berlin/registry/configmaps/shop/c$((RANDOM % 40))
	if [ $((RANDOM % 8)) = 0 ]; then
		"${etcdctl[@]}" del "$key" >/dev/null
	else
		"${etcdctl[@]}" put "$key" "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"${key##*/}\",\"namespace\":\"shop\",\"uid\":\"u${key##*/}\"},\"data\":{\"k$((RANDOM % 3))\":\"$RANDOM\"}}" >/dev/null
	fi
}
(while [ ! -e "$work/over" ]; do write; done) &
echo $! >"$work/writer.pid"
disown

for ((i = 0; i < rounds; i++)); do
	mkdir -p "$work/scratch$i"
	"${bare[@]}" "$build/tests/sync/hub/mirrors" "$(members_endpoints)" "$work/scratch$i" "hub-$((i % 2))" >"$work/hub$i" 2>&1 &
	echo $! >"$work/hub$i.pid"
	disown
	until_true 30 grep -q serves "$work/hub$i" || { cat "$work/hub$i" >&2; echo "0 passed, 1 failed"; exit 1; }
	# Each second one is killed; the others go when they notice that they were overtaken.
	[ $((i % 2)) = 0 ] || end_process "$work/hub$((i - 1)).pid" KILL
	sleep 2
done
touch "$work/over"

# Objects that go and come again, all of which the hub hears at once.
all_at_once() { # COMMAND [VALUE] : of one transaction
	local i
	{
		echo
		for i in {0..9}; do echo "$1 /sites/berlin/registry/configmaps/shop/c$i ${2-}"; done
		printf '\n\n'
	} | "${etcdctl[@]}" txn >/dev/null
}
last=$(cat "$work/hub$((rounds - 1)).pid")
kill -STOP "$last"
for ((i = 0; i < 4; i++)); do
	all_at_once del
	all_at_once put "value$i"
done
kill -CONT "$last"

if "${bare[@]}" "$build/tests/sync/hub/mirrors" "$(members_endpoints)" >"$work/fits" 2>&1; then
	say "$(cat "$work/fits"), $rounds hubs; $("${etcdctl[@]}" get /sites.sync/berlin/head --print-value-only)"
	echo "1 passed, 0 failed"
else
	cat "$work"/hub[0-9]* "$work/fits" >&2
	echo "0 passed, 1 failed"
	exit 1
fi
