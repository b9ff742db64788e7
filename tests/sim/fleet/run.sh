#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh RUNS [FIRST_SEED] : runs the fleet simulator (docs/internals/simulator.md). It also checks that a run can be
# repeated, and that the simulator finds every deliberate mistake.
set -u
cd "$(dirname "$0")/../../.." || exit 1
program=${FLEET_SIM:-build/release/tests/sim/fleet/sim}
runs=$1 first=${2:-1}
passed=0 failed=0

simulate() {
	local output
	output=$("$program" "$@" 2>&1)
	echo "$output"
	if [[ $output =~ ([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
		passed=$((passed + BASH_REMATCH[1])) failed=$((failed + BASH_REMATCH[2]))
	else
		failed=$((failed + 1))
	fi
}

flags=(--seed "$first" --runs "$runs" --shrink)
[ "$runs" -lt 200 ] || flags+=(--all-paths)
simulate "${flags[@]}"
# Rare histories with a restored hub: Pods that return to an old image, half-finished lost deliveries, and a download
# for a replayed hook. The last two need an operator who ends a Helm wait, and who resets a broken workload of the site.
for seed in 67470729 67470749 93000289 94000012 95000188 50455744 50455871; do simulate --seed $seed --runs 1; done
# A first workload that comes with a removal, a rollback of an intermediate revision, a skipped site that is ahead of
# the hub, and a site that is restored with the policy rollback while it holds a delivery.
for seed in 20339046 47000474 47000134 31000017; do simulate --seed $seed --runs 1; done
# A controller that empties a namespace, a site that keeps crashing during its rebase, and a controller that hears late
# of a restore.
for seed in 52000295 52000344 68000321; do simulate --seed $seed --runs 1; done
# A site that is removed and added again, an answer just before a disconnection, an edit during a held deletion, a
# restored receipt with relapses, a restored Node, and a restored site that answers an old receipt.
for seed in 73000931 84000104 84000107 84000224 84000565 89300796; do simulate --seed $seed --runs 1; done
# A receipt with relapses that the site sends back to a restored hub.
simulate --seed 64667990 --runs 1
# A site that has lost its receipt and missed a change of a selector, so that the operator must delete the Deployment.
simulate --seed 113002067 --runs 1
# A site that has missed a migration, and whose stage has passed that release but not the one of a later hook.
simulate --seed 49876893 --runs 1
# A Job that was released on its own forbids the rollback of a later update.
simulate --seed 113001038 --runs 1
simulate --find-mistakes --runs 100
if [[ $(FLEET_ASSERTS=1 "$program" --mistake no-cas --seed 1 --runs 4 2>&1) == *Assertion* ]]; then
	passed=$((passed + 1))
else
	echo "the assertions of the controller do not detect the mistake no-cas"
	failed=$((failed + 1))
fi
if cmp <("$program" --seed "$first" --trace) <("$program" --seed "$first" --trace); then
	passed=$((passed + 1))
else
	echo "two runs of seed $first differ"
	failed=$((failed + 1))
fi
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
