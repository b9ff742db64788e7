#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# many.sh LEDGER FIRST LAST [KEDGE] : run.sh for each seed from FIRST to LAST, 10,000 requests each, but for those that
# the file LEDGER has: a run that was ended goes on where it was. On a machine that is busy each request waits for
# the processor, so that several of these at once get further than one. Ends with "N passed, N failed".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
[ $# -ge 3 ] || { sed -n 's/^# many.sh/usage: many.sh/p' "$0" >&2; exit 2; }
ledger=$1 kedge=${4:-$here/../../../build/kedge} passed=0 failed=0

touch "$ledger"
export GOMAXPROCS=1 # client and etcd speak in turns: more threads only cost
for ((seed = $2; seed <= $3; seed++)); do
	grep -qx "$seed" "$ledger" && continue
	if "$here/run.sh" "$kedge" "$seed" "${USERS_STEPS:-10000}"; then
		echo "$seed" >>"$ledger"
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
	fi
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
