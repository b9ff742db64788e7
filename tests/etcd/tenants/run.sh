#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [--kedge PATH] [--together] [FLAGS of tenants, see main.go]: 50 control planes by prefix on one etcd, then on one
# kedge: what each server costs. With --together at the same time: a busy machine is then the same for both, but each waits
# for the other's syncs. TENANTS_DATA is where the data goes (default: the folder for temporary files).
# Ends with "N passed, N failed[, N skipped]": a write that is refused or a watch that ends is a failure, a figure is not.
set -eu
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

kedge=$root/build/kedge
[ "${1:-}" != --kedge ] || { kedge=$2 && shift 2; }
together=
[ "${1:-}" != --together ] || { together=yes && shift; }
need_kedge
reference_etcd
go_tool tenants
data=$(mktemp -d "${TENANTS_DATA:-${TMPDIR:-/tmp}}/tenants.XXXXXX")
trap 'end_process "$data/etcd.pid" TERM; end_process "$data/kedge.pid" TERM; rm -rf "$data"' EXIT
etcd_url=http://127.0.0.1:$(free_port) peer_url=http://127.0.0.1:$(free_port) kedge_url=http://127.0.0.1:$(free_port)

"${bare[@]}" "$bin/etcd" --data-dir "$data/etcd" --log-level error --quota-backend-bytes 8589934592 \
	--listen-client-urls "$etcd_url" --advertise-client-urls "$etcd_url" --listen-peer-urls "$peer_url" \
	--initial-advertise-peer-urls "$peer_url" --initial-cluster "default=$peer_url" >"$data/etcd.log" 2>&1 &
echo $! >"$data/etcd.pid"
"${bare[@]}" "$kedge" serve --data-dir "$data/kedge" --log-level error --quota-backend-bytes 8589934592 \
	--listen-client-urls "$kedge_url" --advertise-client-urls "$kedge_url" >"$data/kedge.log" 2>&1 &
echo $! >"$data/kedge.pid"
for url in "$etcd_url" "$kedge_url"; do
	until_true 60 curl -sf "$url/readyz" || die "no server at $url"
done
stores=("etcd=$(cat "$data/etcd.pid")=$etcd_url" "kedge=$(cat "$data/kedge.pid")=$kedge_url")
if [ -n "$together" ]; then
	"$tool" "$@" "${stores[@]}"
else
	for store in "${stores[@]}"; do
		"$tool" "$@" "$store"
	done
fi | tee "$data/said"
if grep -q '^kedge .* errors 0$' "$data/said"; then passed=1; else failed=1; fi
finish
