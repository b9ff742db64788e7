#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# sim.sh [RUNS] [FIRST_SEED] : the simulator (docs/internals/simulator.md). It runs RUNS seeds of twins in two processes,
# a quarter as many each of machines that take turns and of HA pairs, and a twentieth (of more than 2000, half) of each
# topology on etcd. A twentieth each of twins, machines and etcd also run with slow links.
# Each seed that fails prints a short trace and how to replay it.
#
# tests/sim/open-seeds lists seeds whose cause is not mended yet: they run, are counted apart while they
# fail, and fail the test when they pass, so that the list stays true.
set -u
cd "$(dirname "$0")/.." || exit 1
program=${SIM:-build/release/tests/sim/sim}
runs=${1:-2000} first=${2:-1}
half=$(((runs + 1) / 2))
logs=$(mktemp -d)
passed=0 failed=0

"$program" --seed "$first" --runs $half >"$logs/1" 2>&1 &
"$program" --seed $((first + half)) --runs $((runs - half)) >"$logs/2" 2>&1 &
wait
for topology in machines etcd etcd-machines boxes; do
	share=4
	[[ $topology = etcd* ]] && share=$((runs > 2000 ? 2 : 20))
	"$program" --topology $topology --seed "$first" --runs $(((runs + share - 1) / share)) >"$logs/$topology" 2>&1
done
for topology in machines twin etcd; do
	"$program" --slow-links --topology $topology --seed "$first" --runs $(((runs + 19) / 20)) \
		>"$logs/slow-$topology" 2>&1
done
# Only about one seed in a thousand reaches these states, so every run includes them.
"$program" --basic-edits --topology etcd --seed 6401835 >"$logs/partial-twin-of-restored-site" 2>&1
"$program" --basic-edits --topology etcd --slow-links --seed 8100019 >"$logs/watch-breaks-in-gap" 2>&1
"$program" --basic-edits --topology etcd --seed 7300841 >"$logs/full-mirror-refuses-a-put" 2>&1
"$program" --basic-edits --topology etcd --seed 7300120 >"$logs/empty-window-is-refused" 2>&1
for log in "$logs"/*; do
	cat "$log"
	line=$(tail -n 1 "$log")
	if [[ $line =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
		passed=$((passed + BASH_REMATCH[1])) failed=$((failed + BASH_REMATCH[2]))
	else
		failed=$((failed + 1)) # it broke off
	fi
done

broken=$(sed -nE 's/^seed ([0-9]+) \(.*/\1/p' "$logs"/[12] | sort -un)
open=0
while read -r seed _; do
	[[ $seed =~ ^[0-9]+$ ]] || continue
	[ "$seed" -ge "$first" ] || continue
	[ "$seed" -lt $((first + runs)) ] || continue
	if grep -qx "$seed" <<<"$broken"; then
		open=$((open + 1)) failed=$((failed - 1))
	else
		echo "seed $seed passes now: take it off tests/sim/open-seeds"
		failed=$((failed + 1))
	fi
done <tests/sim/open-seeds
rm -rf "$logs"
echo "$open seeds are open (tests/sim/open-seeds)"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
