#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh : the tests of `make test`, TEST_JOBS parts at a time (default: one for each core), and one closing line.
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/parts.sh
part_seconds=900 # the longest takes about five minutes on two cores
part_jobs=${TEST_JOBS:-$(nproc)}

part tidy tests/tidy/tidy.sh
part lint tests/tidy/lint.sh
part unit tests/run-unit.sh build/release
part commandline tests/commandline/run.sh
part commands tests/commandline/commands.py
part config tests/commandline/config.sh
part config_agreement tests/commandline/agreement.py
part http2 tests/commandline/http2.sh
part doors tests/commandline/doors.sh
part files tests/commandline/files.py
part verbs_pair tests/commandline/pair.sh
part pair_lineage tests/commandline/lineage.py build/kedge
part pair_cluster tests/commandline/cluster.sh
part pair_conditions tests/observe/pair.sh
part witness tests/commandline/witness.py build/kedge
part doctor tests/commandline/doctor.sh
part authentication tests/commandline/authentication.sh
part setback tests/commandline/set_back.sh
part light_writes tests/commandline/light_writes.sh
part waiters tests/commandline/locks.sh
part pages tests/pages/run.py
part reference tests/reference/run.py --check
part site_resource deploy/man/site_resource.py --check
part service tests/commandline/service.py
part unit_file tests/commandline/unit.py
part restarts tests/pages/restarts.py
part makefile tests/deploy/makefile.sh
part hangs tests/commandline/hangs.py
part launchers tests/commandline/launchers.py
part etcdctl tests/etcdctl/run.sh
part migrate tests/migrate/run.sh
part conformance tests/conformance/run.sh
part certificates tests/certificates/run.sh
part bench tests/bench/selftest.sh
part fuzz tests/fuzz/run.sh --fresh --seconds 0 --jobs 2
part differential tests/differential/run.sh --requests 50000
part hosts tests/hosts/run.sh
part users tests/users/run.sh build/kedge 1 1000
part identity tests/identity/run.sh
part histories tests/histories/run.sh
part crash tests/crash/run.sh
part boxes tests/pair/run.sh --short
part clock tests/clock/run.sh
part power tests/disk/power.sh
part full tests/disk/full.sh
part flips tests/disk/flips.sh
part faults tests/disk/faults.sh
part new_sqlite tests/disk/new_sqlite.sh
part bad_sqlite tests/disk/bad_sqlite.sh
part no_memory tests/disk/no_memory.sh
part pair tests/partition/pair.sh
part hubs tests/hub/hubs.sh 25 6 11
part hub_large tests/hub/large.sh
part hub_cover tests/hub/cover.sh
part routes tests/hub/routes.sh
part hub_cleanup tests/hub/cleanup.sh
part hub_restored tests/hub/restored.sh
part hub_reports tests/hub/reports.sh
part observe tests/observe/run.sh
part text tests/observe/text.sh
part gates tests/partition/gates.sh
part failed tests/partition/failed.sh
part restore tests/partition/restore.sh
part restore_etcd env HUB=etcd tests/partition/restore.sh
part small tests/partition/small.sh
part models tests/models/run.sh
part sim tests/sim.sh 2000
part seeds tests/sim/seeds.sh

# This part measures memory and deadlines under load, so it has the machine to itself.
parts_wait
part pressure tests/pressure/run.sh

parts_end
