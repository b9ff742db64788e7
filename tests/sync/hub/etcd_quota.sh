#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# etcd_quota.sh [BYTES]... : a site writes random values of half to all of that size until its hub stalls it, and then
# deletes a third of them. The hub's etcd has its default settings, and its file must stay within its quota of 2 GiB
# through the compactions that follow. It needs about 5 GB of disk space.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

quota=$((2 << 30))
is_stalled() { ask "$hub" "any(.sites[]; .site == \"$1\" and .stalled == \"hub-reserve\")" status >/dev/null; } # SITE
has_entry() { cloud "$1" | grep -F "$2" >/dev/null; } # OBJECT TEXT

grow() { # BYTES
	count=0
	while ((++count % 20)) || ! is_stalled "$big"; do
		head -c $(($1 / 2 + $1 / 2 * RANDOM / 32768)) /dev/urandom |
			ctl "${ports[$big]}" put "$prefix/junk-$count" >/dev/null || die "the site refuses a write"
	done
}

compact() {
	ctl "$cloud_port" compaction --physical --command-timeout 300s \
		"$(ctl "$cloud_port" get / -w json | jq .header.revision)" >/dev/null 2>&1
}

is_even_after_compaction() { compact; sleep 5; is_even "$1"; } # SITE

compact_and_check() { # WHEN
	local status
	compact
	status=$(ctl "$cloud_port" endpoint status -w json | jq '.[0].Status')
	say "$1: etcd's file has $(jq -r '"\(.dbSize / 1048576 | floor) MiB, and \(.dbSizeInUse / 1048576 | floor)"' \
		<<<"$status") MiB are in use"
	once "$1: etcd's file is within the quota" holds ".dbSize < $quota" <<<"$status"
	check "$1: a twin accepts writes" cloud "down-$count" a=down
	site "up-$count" a=up
	check "$1: the other site sends" has_entry "up-$count" up
}

servers_begin
for bytes in "${@:-1000000}"; do
	hub=hub-$bytes big=big-$bytes name=quiet-$bytes store=etcd-$bytes
	etcd_start "$store" "$etcd_bin"
	cloud_port=${ports[$store]}
	hub_start "$hub" --sync-etcd "127.0.0.1:$cloud_port"
	site_start "$big" "$hub"
	site_start "$name" "$hub"
	check "$big is in sync" is_even "$big"
	grow "$bytes"
	check "the hub warns before its file is large" mentions "$hub" "to compact its large objects" status
	compact_and_check "after $count values of up to $bytes bytes"
	for ((i = 1; i < count; i += 3)); do ctl "${ports[$big]}" del "$prefix/junk-$i" >/dev/null; done
	patience=330 check "the site continues when it has shrunk" is_even_after_compaction "$big"
	count=$((count * 2 / 3))
	compact_and_check "after the deletions"
	stop "$big" "$name" "$hub" "$store"
	rm -rf "${work:?}/$big" "${work:?}/$store"
done
finish
