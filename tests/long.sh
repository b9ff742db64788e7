#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# long.sh : the tests whose worth grows with the time they get, part by part, and one closing line.
# Each part has a knob, an environment variable; the defaults take some hours on two cores.
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/parts.sh

part differential tests/differential/run.sh --requests "${DIFFERENTIAL_REQUESTS:-5000000}" --seed "${SEED:-1}"
part locks tests/locks/run.sh
part users tests/users/run.sh build/kedge "${SEED:-1}" 20000
part fuzz tests/fuzz/run.sh --seconds "${FUZZ_SECONDS:-1800}" --jobs 2
part power tests/disk/power.sh "${POWER_ROUNDS:-300}"
part flips tests/disk/flips.sh "${FLIPS:-20000}"
part faults tests/disk/faults.sh "${FAULTS_EVERY:-5}"
part histories tests/histories/run.sh --for "${HISTORIES_FOR:-2h}" --seed "${SEED:-1}"
part pressure tests/pressure/run.sh --long ${PRESSURE:+--only "$PRESSURE"}
part models tests/models/run.sh --long
part sim tests/sim.sh "${SIM_RUNS:-20000}"
part mistakes tests/sim/mistakes.sh 5
part crash tests/crash/run.sh --rounds "${CRASH_ROUNDS:-5000}" --no-control
part crash-pair tests/crash/run.sh --pair --rounds "${CRASH_PAIR_ROUNDS:-500}"
part pair-faults tests/pair/matrix.sh --fresh --faults "${PAIR_FAULTS:-200}"
part pair-kube tests/pair/matrix.sh --fresh --kube --faults "${PAIR_KUBE_FAULTS:-20}"
part pair-available tests/pair/matrix.sh --fresh --policy available --faults "${PAIR_AVAILABLE_FAULTS:-100}"
part pair-restores tests/pair/matrix.sh --fresh --restores --faults "${PAIR_RESTORES:-300}"
part pair-restores-available tests/pair/matrix.sh --fresh --restores --policy available --faults "${PAIR_RESTORES:-300}"
part pair-lineage tests/commandline/lineage.py build/kedge --long
part pair-split tests/pair/split.sh --rounds "${PAIR_ROUNDS:-50}"
part pair-split-hub tests/pair/split.sh --hub --rounds "${PAIR_HUB_ROUNDS:-20}"
part crash-etcd tests/crash/run.sh --etcd --rounds 30
part chain tests/hub/chain.sh "${HUB_SECONDS:-3600}"
part hubs tests/hub/hubs.sh "${HUB_SECONDS:-3600}" 60 300
part claimed tests/hub/claimed.sh
part hubs-as-one tests/hub/as_one.sh
part hub-oversize tests/hub/oversize.sh
part hub-stall tests/hub/stall.sh
part hub-etcd-versions tests/hub/versions.sh
part hub-cleanup-etcd env HUB=etcd tests/hub/cleanup.sh
part heal tests/hub/heal.sh 5000
part hub-moves tests/hub/move.sh
part hub-list tests/hub/list.sh
part hub-troubles tests/hub/troubles.sh
part hub-yaml tests/hub/yaml.sh
part hub-fleet tests/hub/fleet.sh "${HUB_SITES:-100}"
part mirrors tests/hub/mirrors.sh 30
part gateway tests/gateway/run.sh
part upstream tests/upstream/run.sh
part tenants tests/tenants/run.sh
part slow tests/partition/slow.sh
part pages tests/pages/run.py --long
part first-day tests/pages/first_day.py
part bare-debian-12 tests/deploy/bare.sh bookworm
part bare-debian-13 tests/deploy/bare.sh trixie

parts_end
