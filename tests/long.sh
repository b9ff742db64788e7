#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# long.sh : `make test-long`, which runs the set `long` of tests/parts.txt. Its random tests run for the counts and
# times below instead of DURATION, and no part has a time limit. Each setting is an environment variable, and the table
# has a few more. With the defaults, the run takes more than a day on two cores.
set -u
cd "$(dirname "$0")/.." || exit 1
export ONE_ROUND=1 HANG_SECONDS=0
while read -r name default; do export "$name=${!name:-$default}"; done <<'SETTINGS'
CORRUPTIONS 1000
CRASH_PAIR_ROUNDS 500
CRASH_ROUNDS 5000
DIFFERENTIAL_REQUESTS 5000000
FLEET_SIM_RUNS 2000
FLIPS 20000
FUZZ_SECONDS 1800
HISTORIES_FOR 2h
HUB_SECONDS 3600
PAIR_AVAILABLE_FAULTS 100
PAIR_DEFERRED_ROUNDS 60
PAIR_FAULTS 200
PAIR_HUB_ROUNDS 20
PAIR_KUBE_FAULTS 20
PAIR_RESTORES 300
PAIR_ROUNDS 50
POWER_ROUNDS 300
SIM_RUNS 20000
SETTINGS
exec tests/run.sh long
