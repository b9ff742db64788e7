#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# rounds.sh COMMAND : gives a time limit to a random test that takes a count. It repeats the shell command with another
# SEED, until a round fails or DURATION seconds have passed. The last round runs to its end. ONE_ROUND=1 runs only one.
set -u
log=$(mktemp) || exit 1
trap 'rm -f "$log"' EXIT
export SEED=${SEED:-1}
passed=0
while :; do
	echo "a round with SEED=$SEED"
	bash -c "$1" 2>&1 | tee "$log"
	status=${PIPESTATUS[0]}
	line=$(grep -aE '^[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$' "$log" | tail -n 1)
	if ! [[ $status == 0 && $line =~ ^([1-9][0-9]*)\ passed,\ 0\ failed$ ]]; then
		[ "$status" = 77 ] || echo "FAILED: the round with SEED=$SEED"
		exit $((status ? status : 1))
	fi
	passed=$((passed + BASH_REMATCH[1]))
	[[ -z ${ONE_ROUND:-} && $SECONDS -lt ${DURATION:-0} ]] || break
	SEED=$((SEED + 100000)) # A round uses consecutive seeds.
done
echo "$passed passed, 0 failed"
