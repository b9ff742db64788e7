#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# long.sh : the tests whose worth grows with the time they get, part by part, and one closing line.
# Each part has a knob, an environment variable; the defaults take some hours on two cores.
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/lib/parts.sh

part differential tests/etcd/differential/run.sh --requests "${DIFFERENTIAL_REQUESTS:-5000000}" --seed "${SEED:-1}"
part unit env RUNS="${UNIT_RUNS:-4}" tests/run-unit.sh build/release
for release in 0.6.0 0.5.0 0.4.0 0.3.0 0.2.0; do part "upgrade_$release" tests/upgrade/run.sh $release; done
part etcdctl tests/etcd/etcdctl/run.sh
part permissions tests/etcd/users/run.sh build/kedge "${SEED:-1}" 20000
part fuzz tests/fuzz/run.sh --seconds "${FUZZ_SECONDS:-1800}" --jobs 2
part power_loss tests/faults/disk/power.sh "${POWER_ROUNDS:-300}"
part bit_flips tests/faults/disk/flips.sh "${FLIPS:-20000}"
part corruption tests/faults/corruption/run.py build/kedge --runs "${CORRUPTIONS:-1000}" --seed "${SEED:-1}"
part dropped_writes tests/faults/corruption/dropped.py build/kedge --long
part io_errors tests/faults/disk/faults.sh "${FAULTS_EVERY:-5}"
part histories tests/etcd/histories/run.sh --for "${HISTORIES_FOR:-2h}" --seed "${SEED:-1}"
part overload tests/faults/pressure/run.sh --long ${PRESSURE:+--only "$PRESSURE"}
part models tests/sim/models/run.sh --long
part simulator tests/sim.sh "${SIM_RUNS:-20000}"
part simulator_mistakes tests/sim/mistakes.sh 5
part fleet_simulator tests/sim/fleet/run.sh "${FLEET_SIM_RUNS:-2000}"
part crash tests/faults/crash/run.sh --rounds "${CRASH_ROUNDS:-5000}"
part crash_pair tests/faults/crash/run.sh --pair --rounds "${CRASH_PAIR_ROUNDS:-500}"
part pair_faults tests/pair/matrix.sh --fresh --faults "${PAIR_FAULTS:-200}"
part pair_kube tests/pair/matrix.sh --fresh --kube --faults "${PAIR_KUBE_FAULTS:-20}"
part pair_available tests/pair/matrix.sh --fresh --policy available --faults "${PAIR_AVAILABLE_FAULTS:-100}"
part pair_restores tests/pair/matrix.sh --fresh --restores --faults "${PAIR_RESTORES:-300}"
part pair_restores_available tests/pair/matrix.sh --fresh --restores --policy available --faults "${PAIR_RESTORES:-300}"
part pair_lineage tests/pair/lineage.py build/kedge --long
part pair_merges tests/pair/merges.py build/kedge --long
part pair_bad_disk tests/pair/bad_disk.py build/kedge --long
part pair_hub_promotion tests/pair/hub_promotion.py build/kedge
part pair_site_key tests/pair/site_key.py build/kedge --long
part pair_identity_changes tests/pair/identity_changes.py build/kedge --long
part file_damage tests/faults/unattended/file_damage.py build/kedge --long
part site_files tests/sync/hub/site_files.py build/kedge
part pair_identity tests/pair/identity.py build/kedge --long
part health tests/faults/unattended/health.py build/kedge --long
# shellcheck disable=SC2016
part hub_addresses bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.5.0) exec tests/sync/hub/addresses.py build/kedge'
part machine_reports bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.5.0) exec tests/sync/hub/machine_reports.py build/kedge'
part mismatch bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.6.0) exec tests/sync/hub/mismatch.py build/kedge --long'
part site_recovery bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.5.0) exec tests/sync/hub/recovery.py build/kedge --long'
part problem_views tests/faults/unattended/views.py build/kedge --long
part health_certificates tests/faults/unattended/certificates.py build/kedge --long
part pair_repair bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.6.0) exec tests/faults/unattended/repair.py build/kedge --long'
part year tests/faults/unattended/year.py build/kedge "${YEAR_DAYS:-365}"
part pair_split tests/pair/split.sh --rounds "${PAIR_ROUNDS:-50}"
part pair_split_hub tests/pair/split.sh --hub --rounds "${PAIR_HUB_ROUNDS:-20}"
part pair_deferred_site tests/pair/split.sh --deferred --rounds "${PAIR_DEFERRED_ROUNDS:-60}"
part crash_etcd tests/faults/crash/run.sh --etcd --rounds 30
part hub_chain tests/sync/hub/chain.sh "${HUB_SECONDS:-3600}"
part hub_failover tests/sync/hub/hubs.sh "${HUB_SECONDS:-3600}" 60 300
part hub_claimed tests/sync/hub/claimed.sh
part hubs_as_one tests/sync/hub/as_one.sh
part hub_oversize tests/sync/hub/oversize.sh
part hub_restored_twice tests/sync/hub/restored_twice.sh
part hub_admission tests/sync/hub/admission.sh
part hub_stall tests/sync/hub/stall.sh
part hub_decisions tests/sync/hub/decisions.sh
part hub_etcd_versions tests/sync/hub/versions.sh
part hub_cleanup_etcd env HUB=etcd tests/sync/hub/cleanup.sh
part hub_catch_up tests/sync/hub/heal.sh 5000
part hub_moves tests/sync/hub/move.sh
part hub_list tests/sync/hub/list.sh
part hub_troubles tests/sync/hub/troubles.sh
part hub_chart tests/deploy/chart.sh
part twin_apiservers tests/fleet/twin/apiservers.sh
part twin_apiservers_etcd env HUB=etcd tests/fleet/twin/apiservers.sh
part twin_boundary tests/fleet/twin/boundary.sh
part twin_boundary_etcd env HUB=etcd tests/fleet/twin/boundary.sh writes
part fleet_sso tests/fleet/sso/run.sh
part fleet_delivery tests/fleet/delivery.sh
part fleet_delivery_etcd env HUB=etcd tests/fleet/delivery.sh
part fleet_remote env HUB=etcd tests/fleet/remote.sh
part fleet_command_audit tests/fleet/command_audit.sh
part fleet_command_audit_etcd env HUB=etcd tests/fleet/command_audit.sh
part fleet_limits tests/fleet/limits.sh
part fleet_health tests/fleet/health.sh
part fleet_differences tests/fleet/differences.sh
part fleet_hub_restore tests/fleet/hub_restore.sh
part fleet_hub_upgrade tests/fleet/hub_upgrade.sh
part fleet_roles tests/fleet/roles/run.sh
part fleet_clients tests/fleet/clients.sh
part fleet_charts tests/fleet/charts.sh
part fleet_charts_late tests/fleet/charts.sh --late
part fleet_kinds tests/fleet/kinds.sh
part fleet_demo tests/fleet/demo.sh
part fleet_demo_etcd env HUB=etcd tests/fleet/demo.sh
part hub_many_sites tests/sync/hub/many_sites.sh "${HUB_SITES:-100}"
part spreadsheets bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.5.0) exec tests/sync/hub/spreadsheets.py build/kedge'
part site_pages tests/cli/observe/sites.py build/kedge --long
part site_pages_browser bash -c 'deploy/deps.sh browser; exec tests/cli/observe/sites_browser.py build/kedge'
part hub_mirrors tests/sync/hub/mirrors.sh 30
part bench_tools tests/bench/selftest.sh
part k3s tests/kube/k3s/run.sh
part shop tests/shop/run.sh
part etcd_upstream tests/etcd/upstream/run.sh
part tenants tests/etcd/tenants/run.sh
part slow_link tests/sync/partition/slow.sh
part idle_links tests/sync/partition/idle_links.py build/kedge
part partial_twin tests/sync/hub/partial_twin.py build/kedge
part bad_links tests/sync/partition/bad_links.py build/kedge
part bad_links_etcd env HUB=etcd tests/sync/partition/bad_links.py build/kedge
part manual tests/docs/pages/run.py --long
part promises tests/docs/promises/servers.py build/kedge
part machine_checks tests/cli/machine_checks.py
part code_tour tests/docs/pages/first_day.py
part bare_debian_12 tests/deploy/bare.sh bookworm
part bare_debian_13 tests/deploy/bare.sh trixie

parts_end
