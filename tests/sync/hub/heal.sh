#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# heal.sh [KEYS [RESOURCES]] : a site changes KEYS objects while its hub is away, and one of 1.2 MB. Says how long after the
# hub began its etcd has them all, each as the site has it. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"
keys=${1:-5000} resources=${2:-1}

hubs_begin
hub_start 0
is_up "${client_ports[0]}"
site_add berlin
site_start berlin

has() {
	[ "$("${etcdctl[@]}" get --prefix /sites/berlin/registry/ --count-only --write-out fields | sed -n 's/^"Count" : //p')" = "$1" ]
}

site_put berlin 1 1 1
until_true 30 has 1 || die "the hub takes nothing: $(tail -n 3 "$work/hub0.log")"
end_process "$work/hub0.pid" TERM
site_put berlin 2 "$keys" "$resources"
{
	printf '{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"long","namespace":"shop","uid":"ulong"},"data":{"k":"'
	head -c 900000 /dev/urandom | base64 -w0
	printf '"}}'
} | "${bare[@]}" "$etcd_bin/etcdctl" --endpoints "127.0.0.1:${site_ports[berlin]}" put /registry/configmaps/shop/long >/dev/null
keys=$((keys + 1))
begin=$(now_ms)
hub_start 0
until_true 120 has "$keys"
took=$(($(now_ms) - begin))

# Values, in the order of their keys.
"${bare[@]}" "$etcd_bin/etcdctl" --endpoints "127.0.0.1:${site_ports[berlin]}" get --prefix /registry/ >"$work/at-site"
"${etcdctl[@]}" get --prefix /sites/berlin/registry/ | sed 's|^/sites/berlin||' >"$work/at-hub"
if has "$keys" && cmp -s "$work/at-site" "$work/at-hub"; then
	say "$keys objects of $resources resources were there $took ms after the hub began"
	echo "1 passed, 0 failed"
else
	grep -hv '"level":"info"' "$work"/hub?.log "$work/berlin.log" | tail -n 30 >&2
	say "after $took ms not all of $keys objects, or not as at the site"
	echo "0 passed, 1 failed"
	exit 1
fi
