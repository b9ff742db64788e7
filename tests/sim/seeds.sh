#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# seeds.sh : runs the seeds of tests/sim/seeds. The topology "fleet" selects the fleet simulator.
set -u
cd "$(dirname "$0")/../.." || exit 1
passed=0 failed=0

while read -r seed topology rest; do
	[[ $seed =~ ^[0-9]+$ ]] || continue
	read -ra flags <<<"$rest"
	program=${SIM:-build/release/tests/sim/sim} arguments=(--seed "$seed" "${flags[@]}")
	case $topology in
	fleet) program=${FLEET_SIM:-build/release/tests/sim/fleet/sim} ;;
	*) arguments+=(--topology "$topology") ;;
	esac
	if "$program" "${arguments[@]}" >/dev/null 2>&1; then
		passed=$((passed + 1))
	else
		"$program" "${arguments[@]}" 2>&1 | grep -E '^(seed|again)'
		failed=$((failed + 1))
	fi
done <tests/sim/seeds
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
