#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE]: what k3s, vcluster and Kamaji ask of their store, call for call, is answered by a kedge, and by the box
# of a pair that follows, as by an etcd.  Ends with "N passed, N failed[, N skipped]".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

kedge=${1:-$root/build/kedge}
need_kedge
reference_etcd
go_tool hosts
data=$(memory_folder hosts)
trap 'for pid in "$data"/*.pid; do end_process "$pid" TERM; done; rm -rf "$data"' EXIT
declare -A urls

start() { # NAME PROGRAM [FLAG...]
	local name=$1
	shift
	urls[$name]=http://127.0.0.1:$(free_port)
	"${bare[@]}" "$@" --data-dir "$data/$name" --listen-client-urls "${urls[$name]}" \
		--advertise-client-urls "${urls[$name]}" >"$data/$name.log" 2>&1 &
	echo $! >"$data/$name.pid"
}
follows() { "$kedge" pair status --data-dir "$data/second" --output json 2>&1 | grep '"role": *"follows"' >/dev/null; }

peer_url=http://127.0.0.1:$(free_port)
start etcd "$bin/etcd" --listen-peer-urls "$peer_url" --initial-advertise-peer-urls "$peer_url" \
	--initial-cluster "default=$peer_url"
start kedge "$kedge" serve
"$kedge" pair create --data-dir "$data/first" --address "127.0.0.1:$(free_port)" --output json |
	sed -nE 's/.*"(kedgepair1[^"]*)".*/\1/p' | "$kedge" pair join - --data-dir "$data/second" >"$data/join"
start first "$kedge" serve
start second "$kedge" serve
for url in "${urls[@]}"; do
	until_true 60 curl -sf "$url/readyz" || die "no server at $url"
done
until_true 60 follows || die "the pair is none: $(cat "$data/join")"

for host in k3s vcluster kamaji; do
	"$tool" "${urls[etcd]}" $host >"$data/etcd.$host"
	for store in kedge second; do
		"$tool" "${urls[$store]}" $host >"$data/$store.$host"
		if [ -s "$data/etcd.$host" ] && diff "$data/etcd.$host" "$data/$store.$host"; then
			passed=$((passed + 1))
		else
			echo "FAILED  $host at $store"
			failed=$((failed + 1))
		fi
	done
done
finish
