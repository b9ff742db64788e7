#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh : all tests of the fleet with real control planes. `make test-fleet` runs it; TEST_PARTS="NAME..." selects
# parts. The demo and the gates run on both kinds of hub, and the other parts on the one that HUB names.
# SHORT=1 runs only a short delivery and the access to Pods, which need neither Helm nor Flux.
# Ends with "N passed, N failed[, N skipped]".
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/parts.sh

part fleet_delivery tests/fleet/delivery.sh ${SHORT:+--short}
part twin_pod_access tests/fleet/twin/pod_access.sh
if [ -n "${SHORT:-}" ]; then
	parts_end
	exit
fi
part fleet_gates env HUB=sqlite tests/fleet/gates.sh
part fleet_gates_etcd env HUB=etcd tests/fleet/gates.sh
part fleet_kinds tests/fleet/kinds.sh
part fleet_values tests/fleet/values.sh
part fleet_api_services tests/fleet/api_services.sh
part fleet_remote tests/fleet/remote.sh
part fleet_command_audit tests/fleet/command_audit.sh
part fleet_health tests/fleet/health.sh
part upgrade_consent tests/cli/upgrade_consent.py
part fleet_upgrades tests/fleet/upgrades.sh
part fleet_cbor tests/fleet/cbor.sh
part fleet_differences tests/fleet/differences.sh
part fleet_hub_restore tests/fleet/hub_restore.sh
part fleet_hub_upgrade tests/fleet/hub_upgrade.sh
part fleet_roles tests/fleet/roles/run.sh
part fleet_clients tests/fleet/clients.sh
part fleet_sso tests/fleet/sso/run.sh
part fleet_charts tests/fleet/charts.sh
part fleet_charts_late tests/fleet/charts.sh --late
part fleet_demo env HUB=sqlite tests/fleet/demo.sh
part fleet_demo_etcd env HUB=etcd tests/fleet/demo.sh

parts_end
