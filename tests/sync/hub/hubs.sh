#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# hubs.sh [SECONDS [HUB-EVERY [MEMBER-EVERY]]] : a site, two hubs over an etcd of three members; hubs and members are
# killed in turn, while the site and the cloud write the same objects. Nothing may be lost on either side, and both are
# equal in the end. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"
seconds=${1:-30} hub_every=${2:-8} member_every=${3:-13}

hubs_begin
hub_start 0
is_up "${client_ports[0]}"
hub_start 1
is_up "${client_ports[1]}"
site_add berlin
site_start berlin

"${bare[@]}" "$build/tests/sync/hub/writers" "127.0.0.1:${site_ports[berlin]}" "$(members_endpoints)" "$seconds" 40 >"$work/out" 2>&1 &
writers=$!
echo "$writers" >"$work/writers.pid"
begin=$(now_ms) hubs=0 members=0
while alive "$writers" && [ $(($(now_ms) - begin)) -lt $(((seconds - 2) * 1000)) ]; do
	elapsed=$((($(now_ms) - begin) / 1000))
	if [ $((elapsed / hub_every)) -gt "$hubs" ]; then
		end_process "$work/hub$((hubs % 2)).pid" KILL
		sleep 1
		hub_start $((hubs % 2))
		hubs=$((hubs + 1))
	fi
	if [ $((elapsed / member_every)) -gt "$members" ]; then
		end_process "$work/m$((members % 3)).pid" KILL
		sleep 1
		member_start $((members % 3))
		members=$((members + 1))
	fi
	sleep 0.3
done
wait "$writers"
result=$?
rm -f "$work/writers.pid"
say "$(cat "$work/out"); $hubs hubs and $members members killed"

until_true 45 both_tell berlin || { say "not both hubs tell of the site: $(cat "$work"/told?)"; result=1; }
if [ "$result" = 0 ] && [ "$hubs" -gt 0 ]; then
	echo "1 passed, 0 failed"
else
	grep -hv '"level":"info"' "$work"/hub?.log "$work/berlin.log" | tail -n 30 >&2
	echo "0 passed, 1 failed"
	exit 1
fi
