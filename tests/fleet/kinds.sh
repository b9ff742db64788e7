#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# kinds.sh : for every built-in kind, delivery through a Placement must equal `kubectl apply` at the site. This script
# starts the clusters, and kinds.py compares them. HUB=sqlite (the default) or HUB=etcd.
# With WEBHOOK=1, the site tries each change with a dry run, because a webhook that fails open covers everything. Its
# Pods then arrive after the quota, which counts them only at its next resync, within five minutes.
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
[ -z "${WEBHOOK:-}" ] || at_site delivered create -f - >/dev/null <<YAML || die "cannot create the webhook"
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: all}, webhooks: [{
  name: all.example.com, clientConfig: {url: 'https://127.0.0.1:$(free_port)/'}, failurePolicy: Ignore, sideEffects: None,
  admissionReviewVersions: [v1], rules: [{apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*']}]}]}
YAML
[ -z "${WEBHOOK:-}" ] || eventually test -e "$work/delivered/data/sync/api-client.pem" || die "the site has no credential"
"$root/tests/fleet/kinds.py" "$kedge" "$work"
