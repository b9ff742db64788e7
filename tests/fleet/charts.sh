#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# charts.sh [--late] [CHART...] : a chart that Helm installs at the fleet must reach two sites as if Helm had run there.
# This script starts the clusters, and charts.py runs the steps. With --late, the Placements select the second site only
# after the install. Each CHART is a directory, and the default is those in charts/. The file CHART.values.yaml, if it
# exists, has the values of the release, and CHART.upgrade.yaml has the values that the upgrade adds. If the directory
# CHART.previous exists, the install uses that version of the chart.
#
# HELM names another Helm program. HUB=sqlite (the default) or HUB=etcd. PATIENCE_SECONDS limits each Helm command.
# Ends with "N passed, N failed"; exit 77 = the test cannot run here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

# The API servers connect to the cluster IPs of webhooks and APIServices, so the test has a network of its own.
# The builds need the real network, and come first.
if [ "${1:-}" != --in-namespace ]; then
	# shellcheck source=tests/lib/lib.sh
	. "$root/tests/lib/lib.sh"
	need_tool ip iproute2
	python3 -c 'import yaml' 2>/dev/null || skip "PyYAML is not installed; try: apt-get install python3-yaml"
	unshare -rn true 2>/dev/null || skip "cannot create a network namespace"
	[ -n "${KUBE_BIN:-}" ] || "$root/tests/kube/build.sh" >/dev/null || exit $?
	HELM=${HELM:-${CLIENTS_BIN:-$("$root/tests/fleet/clients/build.sh")}/helm} || exit $?
	HELM=$HELM exec unshare -rn "$0" --in-namespace "$@"
fi
shift
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
{ ip link set lo up && ip route add local 10.0.0.0/16 dev lo; } || die "cannot set up the network namespace"
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm

fleet_hub_start
kedge_start "$work/direct"
simulated_cluster_start direct &
direct_pid=$!
fleet_sites_start berlin rome
wait "$direct_pid" || exit 1
fleet_serve_start
for name in berlin rome; do fleet_label_site "$name" charts=no; done
for name in berlin rome direct; do
	at_site "$name" label --overwrite node till kubernetes.io/{hostname=till,os=linux} >/dev/null ||
		die "cannot label the node of $name"
done
python3 -B "$root/tests/fleet/charts.py" --kedge "$kedge" --helm "$HELM" --work "$work" "$@"
