#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE]: asks kedge and a real etcd the same in JSON, see cases.txt, and compares the answers.
# Ends with "N passed, N failed[, N skipped]".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

kedge=${1:-$root/build/kedge}
reference_etcd
work=$(mktemp -d)
trap 'end_process "$work/etcd.pid" TERM; end_process "$work/kedge.pid" TERM; rm -rf "$work"' EXIT
etcd_url=http://127.0.0.1:$(free_port) peer_url=http://127.0.0.1:$(free_port) kedge_url=http://127.0.0.1:$(free_port)

"${bare[@]}" "$bin/etcd" --data-dir "$work/etcd" --listen-client-urls "$etcd_url" \
	--advertise-client-urls "$etcd_url" --listen-peer-urls "$peer_url" \
	--initial-advertise-peer-urls "$peer_url" --initial-cluster "default=$peer_url" >"$work/etcd.log" 2>&1 &
echo $! >"$work/etcd.pid"
"${bare[@]}" "$kedge" serve --data-dir "$work/kedge" --listen-client-urls "$kedge_url" \
	--advertise-client-urls "$kedge_url" >"$work/kedge.log" 2>&1 &
echo $! >"$work/kedge.pid"
for url in "$etcd_url" "$kedge_url"; do
	until_true 60 curl -sf "$url/readyz" || die "no server at $url"
done

if "$here/compare.py" "$etcd_url" "$kedge_url"; then passed=1; else failed=1; fi
finish
