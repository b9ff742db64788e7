#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# kinds.sh : for every built-in kind, delivery through a Placement must equal `kubectl apply` at the site. This script
# starts the clusters, and kinds.py compares them. HUB=sqlite (the default) or HUB=etcd.
# Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
python3 -c 'import yaml' 2>/dev/null || skip "PyYAML is not installed; try: apt-get install python3-yaml"

fleet_hub_start
fleet_sites_start delivered direct
fleet_serve_start
fleet_label_site delivered receives=sample
for site in delivered direct; do
	at_site "$site" label node till kubernetes.io/hostname=till >/dev/null || die "cannot label the node of $site"
done
"$root/tests/fleet/kinds.py" "$kedge" "$work"
