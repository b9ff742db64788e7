#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh : the tests of `make test`, TEST_JOBS parts at a time (default: about one for each core).
# It runs the basic parts, or with ALL=1 every part.
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/lib/parts.sh
part_seconds=900 # the longest takes about five minutes on two cores
part_jobs=${TEST_JOBS:-$(nproc)}

# The basic parts cover every area in about ten minutes on two cores. They do not build Kubernetes or kine.
basic=(
	style unit reference makefile commandline commands config doctor systemd_service backups upgrade
	differential conformance histories permissions certificates crash disk_full io_errors bit_flips corruption
	simulator fleet_simulator pair_failover pair_commands witness
	site_and_hub site_approvals site_restore hub_restored fleet_gates pod_access site_pages
)
[ "${ALL:-}" = 1 ] || : "${TEST_PARTS:=${basic[*]}}"
[ "${LIST_PARTS:-}" = 1 ] || part_count=$(LIST_PARTS=1 tests/run.sh | wc -l)

# The longest parts start first, so that no core is idle at the end.
part power_loss tests/faults/disk/power.sh
part etcdctl tests/etcd/etcdctl/run.sh --short
part lint tests/tidy/lint.sh
part unit tests/run-unit.sh build/release
part simulator tests/sim.sh 400
part differential tests/etcd/differential/run.sh --requests 10000 --no-control
part fleet_simulator tests/sim/fleet/run.sh 20
part simulator_seeds tests/sim/seeds.sh
part manual tests/docs/pages/run.py
part upgrade tests/upgrade/run.sh
part health tests/faults/unattended/health.py build/kedge

# The remaining parts mostly wait for servers, so one more of them runs at a time.
part_jobs=${TEST_JOBS:-$(($(nproc) + 1))}
part style tests/tidy/tidy.sh
part commandline tests/cli/run.sh
part commands tests/cli/commands.py
part suggestions tests/cli/suggestions.py
part error_examples tests/cli/advice.py build/kedge
part control bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh) exec tests/cli/control.py build/kedge'
part tables tests/cli/tables.py build/kedge
part config tests/cli/config.sh
part config_agreement tests/cli/agreement.py
part http2 tests/cli/http2.sh
part client_access tests/cli/doors.sh
part user_files tests/cli/files.py
part refusals tests/cli/refusals.py build/kedge
part file_damage tests/faults/unattended/file_damage.py build/kedge
part backups tests/cli/backups.py build/kedge
part pair_commands tests/pair/commands.sh
part pair_identity_changes tests/pair/identity_changes.py build/kedge
part pair_lineage tests/pair/lineage.py build/kedge
part pair_merges tests/pair/merges.py build/kedge
part pair_bad_disk tests/pair/bad_disk.py build/kedge
part pair_leases tests/pair/deferred_leases.py build/kedge
part pair_site_key tests/pair/site_key.py build/kedge
part pair_identity tests/pair/identity.py build/kedge
part pair_repair tests/faults/unattended/repair.py build/kedge
part corruption tests/faults/corruption/run.py build/kedge --only 4 5 12 26 45 80 100531
part dropped_writes tests/faults/corruption/dropped.py build/kedge
part problem_views tests/faults/unattended/views.py build/kedge
part problem_alerts tests/cli/observe/alerts.py
part health_certificates tests/faults/unattended/certificates.py build/kedge
part pair_settings bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh 0.5.0) exec tests/pair/settings.py build/kedge'
part pair_cluster tests/pair/cluster.sh
part pair_conditions tests/pair/conditions.sh
part witness tests/pair/witness.py build/kedge
part pair_hub_witness tests/pair/hub_witness.py build/kedge
part doctor tests/cli/doctor.sh
part doctor_distributions tests/cli/distributions.sh
part k3s_network tests/cli/k3s_network.sh
part authentication tests/cli/authentication.sh
part database_rollback tests/cli/set_back.sh
part light_writes tests/cli/light_writes.sh
part lock_cleanup tests/cli/locks.sh
part reference tests/docs/reference/run.py --check
part code_tour_functions tests/docs/pages/first_day.py --functions
part bench_verdicts tests/bench/test_report.py
part promise_table tests/docs/promises/check.py
part site_resource deploy/man/site_resource.py --check
part systemd_service tests/cli/service.py
part systemd_sandbox tests/cli/unit.py
part systemd_restarts tests/docs/pages/restarts.py
part setup tests/cli/setup_command.py
part self_install tests/cli/self_install.py
part k3s_upkeep tests/cli/k3s_upkeep.py
part makefile tests/deploy/makefile.sh
part mistake_table tests/mistakes/run.py --check
part runners tests/tidy/runners.sh
part slow_disk tests/faults/disk/slow/selftest.py
part blocking_files tests/cli/hangs.py
part launchers tests/cli/launchers.py
part migrate tests/cli/migrate/run.sh
part conformance tests/etcd/conformance/run.sh
part certificates tests/etcd/certificates/run.sh
part fuzz tests/fuzz/run.sh --fresh --seconds 0 --jobs 2
part distribution_requests tests/etcd/hosts/run.sh
part permissions tests/etcd/users/run.sh build/kedge 1 1000
part gateway tests/etcd/gateway/run.sh
part locks tests/etcd/locks/run.sh
part client_identity tests/etcd/identity/run.sh
part histories tests/etcd/histories/run.sh
part crash tests/faults/crash/run.sh --no-control
part pair_failover tests/pair/run.sh --short
part clock tests/faults/clock/run.sh
part disk_full tests/faults/disk/full.sh
part no_space tests/faults/disk/no_space.py build/kedge
part bit_flips tests/faults/disk/flips.sh
part io_errors tests/faults/disk/faults.sh
part new_sqlite tests/faults/disk/new_sqlite.sh
part bad_sector tests/faults/disk/bad_sector.sh
part wal_index tests/faults/disk/wal_index.py build/kedge
part bad_sqlite tests/faults/disk/bad_sqlite.sh
part no_memory tests/faults/disk/no_memory.sh
part site_and_hub tests/sync/partition/pair.sh
part hub_failover tests/sync/hub/hubs.sh 25 6 11
part hub_large_objects tests/sync/hub/large.sh
part hub_namespace_filter tests/sync/hub/cover.sh
part site_proxies tests/sync/hub/routes.sh
part grpc_client tests/libraries/grpc_client.py build/kedge settings traces etcd_tls12 fails:no_name fails:tls12
part batch_join bash -c 'OLD_KEDGE=$(tests/upgrade/build.sh) exec tests/sync/hub/batch.py build/kedge'
part spreadsheets tests/sync/hub/spreadsheets.py build/kedge exports headings refusals
part image_prepare tests/cli/image.py build/kedge
part hub_cleanup tests/sync/hub/cleanup.sh
part removed_invitations tests/sync/hub/removed_invitations.py build/kedge
part hub_restored tests/sync/hub/restored.sh
part site_recovery tests/sync/hub/recovery.py build/kedge
part lost_owners tests/sync/hub/lost_owners.py build/kedge
part mismatch tests/sync/hub/mismatch.py build/kedge
part hub_reports tests/sync/hub/reports.sh
part hub_addresses tests/sync/hub/addresses.py build/kedge tokens
part machine_reports tests/sync/hub/machine_reports.py build/kedge shared_etcd changes identities proxy unprivileged
part site_owned tests/sync/hub/site_owned.sh
part twin_launcher tests/fleet/twin/launcher.sh
part fleet_gates env HUB=sqlite tests/fleet/gates.sh
part hub_decisions tests/sync/hub/decisions.sh restart
part hub_refusals tests/sync/hub/refusals.sh
part pod_access tests/sync/access/run.py build/kedge
part disclosure tests/sync/hub/disclosure.py build/kedge
part queries tests/fleet/query/run.sh
part monitoring tests/cli/observe/run.sh
part site_pages tests/cli/observe/sites.py build/kedge
part untrusted_names tests/cli/observe/text.sh
part site_approvals tests/sync/partition/gates.sh
part site_failure tests/sync/partition/failed.sh
part site_restore tests/sync/partition/restore.sh
part site_restore_etcd env HUB=etcd tests/sync/partition/restore.sh
part site_small_disk tests/sync/partition/small.sh

# These parts measure memory and deadlines, so each has the machine to itself.
parts_wait
part_jobs=1
part limits tests/faults/pressure/run.sh --only request-sizes,half-requests,deadlines,concurrent-streams,big-headers
part overload tests/faults/pressure/run.sh --no-etcd

parts_end
