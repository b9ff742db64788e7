#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [test | ci | gate | soak | all | long | fleet | fleet-short] : runs a tier or a set of tests/parts.txt with the
# programs that are already built. The default is TIER, or else `test`. docs/internals/testing.md lists the variables.
# shellcheck disable=SC2034 # The files in tests/runner use these variables.
set -u
cd "$(dirname "$0")/.." || exit 1
mode=${1:-${TIER:-test}}
[[ $mode != test || (${ALL:-} != 1 && -z ${TEST_PARTS:-}) ]] || mode=all
case $mode in
gate) PART_LOGS=build/release-logs ;;
soak) PART_LOGS=build/soak-logs ;;
esac
. tests/lib/parts.sh
. tests/runner/table.sh
. tests/runner/schedule.sh

[[ $mode == @(test|ci|gate|soak|all|long|fleet|fleet-short) ]] || refuse "there is no tier or set named $mode"
for variable in TEST_JOBS MINUTES PART_MINUTES DURATION; do
	[[ ${!variable:-1} =~ ^[1-9][0-9]*$ ]] || refuse "$variable must be a positive number"
done
for variable in SEED HANG_SECONDS; do
	[[ ${!variable:-1} =~ ^(0|[1-9][0-9]*)$ ]] || refuse "$variable must be a number"
done

table_read
if [[ $mode == gate && -n ${GROUP:-} ]]; then table_select "gate:$GROUP"; else table_select "$mode"; fi
if [ "${LIST_PARTS:-}" = 1 ]; then
	printf '%s\n' "${selected[@]}"
	exit
fi

minute=${MINUTE_SECONDS:-60} # The runner's own tests shorten it.
seed=${SEED:-1} repeat_with='make test'
[[ $mode != @(gate|soak|long) ]] || seed=${SEED:-$((SRANDOM % 100000000 + 1))}
[ "$mode" != long ] || repeat_with='make test-long'
prepare() { queue_for_speed; }
summary() { parts_slowest; }
case $mode in
gate) . tests/runner/gate.sh ;;
soak) . tests/runner/soak.sh ;;
esac

report() {
	summary
	show_repeats
}

prepare
run_queue
parts_report report
