#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# chain.sh [SECONDS] : transactions and a watch go on, whole and in order, while members of an etcd are killed and
# stopped. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
seconds=${1:-20}
build=${BUILD:-$here/../../../build/release}

etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1) || exit $?
[ -n "$etcd_bin" ] || exit "$SKIPPED"
work=$(mktemp -d)
trap 'members_stop; rm -rf "$work"' EXIT
members_start

"${bare[@]}" "$build/tests/sync/hub/chain" "$(members_endpoints)" "$seconds" 8 >"$work/out" 2>"$work/errors" &
chain=$!
end=$(($(now_ms) + seconds * 1000 - 4000)) killed=0
while [ "$(now_ms)" -lt "$end" ] && alive "$chain"; do
	member=$((killed % 3))
	sleep 1.5
	if [ $((killed % 2)) = 0 ]; then
		end_process "$work/m$member.pid" KILL
		sleep 0.5
		member_start "$member"
	else
		kill -STOP "$(cat "$work/m$member.pid")"
		sleep 2
		kill -CONT "$(cat "$work/m$member.pid")"
	fi
	killed=$((killed + 1))
done
if wait "$chain" && grep -q '^[1-9]' "$work/out"; then
	say "$killed members killed or stopped; $(cat "$work/out")"
	echo "1 passed, 0 failed"
else
	cat "$work/errors" "$work/out" >&2
	echo "0 passed, 1 failed"
	exit 1
fi
