#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# mistakes.sh [FACTOR] : designs that are known to be wrong, switched on one at a time
# (sync/core/ledger/mistakes.h, shim/pair/mistakes.h): the simulator must find each within so many seeds (times FACTOR).
set -u
cd "$(dirname "$0")/../.." || exit 1
program=${SIM:-build/release/tests/sim/sim}
factor=${1:-1}
passed=0 failed=0

# first_broken FIRST RUNS [FLAG...] : the first seed that breaks an invariant, and how; nothing if none does.
# The numbers of seeds below were measured with --basic-edits.
first_broken() {
	"$program" --seed "$1" --runs "$2" --first --basic-edits "${@:3}" 2>/dev/null | grep -m 1 '^seed '
}

# must_fail MISTAKE SEEDS [FLAG...]
#
# A seed in which the process dies of an assertion or the simulator cannot go on proves nothing. A seed that fails
# without the mistake has found a fault.
must_fail() {
	local word=$1 within=$(($2 * factor)) seed=1 line
	shift 2
	while [ "$seed" -le "$within" ]; do
		line=$(first_broken "$seed" $((within - seed + 1)) --mistake "$word" "$@")
		[[ $line =~ ^seed\ ([0-9]+) ]] || break
		seed=$((BASH_REMATCH[1] + 1))
		[[ $line =~ invariant\ (crash|host)\  ]] && continue
		if first_broken $((seed - 1)) 1 "$@"; then
			echo "$word: that seed fails without the mistake, too"
			failed=$((failed + 1))
			continue
		fi
		echo "$word: found after $((seed - 1)) seeds ($within allowed): ${line#*: }"
		passed=$((passed + 1))
		return
	done
	echo "$word: not found in $within seeds"
	failed=$((failed + 1))
}

must_fail discard 20
must_fail no-bump 20
must_fail claims-lost 50
must_fail not-durable 20
must_fail stale-stage 800
must_fail show-early 50
must_fail cut-inside 150
must_fail sees-all 200
# These need a second machine of a site or a hub.
must_fail no-wildcard 50 --topology machines
must_fail live-dots 50 --topology machines
must_fail own-hubs 50 --topology machines
must_fail no-barrier 600 --topology machines # other comparisons mostly find the keys, too
must_fail one-journal 300 --topology etcd
must_fail old-deletes 300 --topology twin
must_fail old-deletes 600 --topology etcd
must_fail full-batches 50 --slow-links --topology twin
must_fail no-resume 50 --slow-links --topology twin
must_fail any-overtakes 100 --slow-links --topology twin

# Of hubs over an etcd.
for word in no-cas no-fence two-txns echo hole no-audit told-early no-reload counted all-first all-last apart anew; do
	must_fail $word 200 --topology etcd
done

# Of two boxes.
while read -r word seeds; do
	must_fail "$word" "$seeds" --topology boxes
done <<'MISTAKES'
ack-alone 20
boot-first 20
ping 20
no-jump 100
discard 200
witness-forgets 300
half-told 400
told-twice 500
reveal-pieces 200
no-relist 100
publish-early 50
not-synced 400
compare-heads 100
by-revision 500
told-early 300
local-read 20
trust-epochs 20
empty-leads 100
used-vote 200
trust-tail 200
reuse-deferred 200
copy-uncompared 60
MISTAKES

# The assertions in shim/pair detect these mistakes by themselves.
for word in ack-alone old-turn join-order not-synced publish-early; do
	if [[ $(PAIR_ASSERTS=1 first_broken 1 20 --mistake "$word" --topology boxes --no-shrink) == *'invariant crash'* ]]; then
		echo "$word: fails an assertion"
		passed=$((passed + 1))
	else
		echo "$word: fails no assertion in 20 seeds"
		failed=$((failed + 1))
	fi
done

# Something rare must happen just while two boxes meet.
if [ "$factor" -gt 1 ]; then
	must_fail all-common 800 --topology boxes
	must_fail join-order 800 --topology boxes
fi

echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
