#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# values.sh : per-site fields and the metrics of rollouts, with a real fleet API server. The two sites have no control
# plane. HUB=sqlite (the default) or HUB=etcd. Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
need_tool curl curl

metrics_url=http://127.0.0.1:$(free_port)
exports() { curl -sf -m 10 "$metrics_url/metrics" | grep -x "kedge_fleet_$1"; }
set_value() { fleet annotate --overwrite site "$1" "values.kedge.dev/$2" >/dev/null; } # SITE NAME=TEXT
twin_field() (set -o pipefail && "$kedge" get "$2" -A --sites "$1" -o json | jq -r ".object$3") # SITE RESOURCE FILTER
has_host() { prints "$2" twin_field "$1" ingresses '.spec.rules[0].host'; }            # SITE HOST
is_blocked_by() { ends_with 0 "$3" placement_site_field "$1" "$2" 'select(.state == "Blocked").message'; }
uses() { echo "annotations: {kedge.dev/site-fields: '{\"$1\": \"$2\"}'}"; } # POINTER NAME

apply_shop() {
	fleet -n shop apply -f - <<YAML
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, $(uses /spec/rules/0/host HOST)},
 spec: {rules: [{host: placeholder.invalid}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, labels: {city: none}, $(uses /metadata/labels/city SITE_NAME)},
 spec: {type: NodePort, selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: shop}, spec: {siteSelector: {}, stages: [{name: rest}]}}
YAML
}

apply_batch() {
	fleet -n batch apply -f - <<YAML
---
{apiVersion: v1, kind: Namespace, metadata: {name: batch}}
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
 metadata: {name: pools.example.com, labels: {kedge.dev/placement: batch}},
 spec: {group: example.com, scope: Namespaced, names: {plural: pools, kind: Pool},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object,
   properties: {spec: {type: object, properties: {addresses: {type: array, items: {type: string, format: cidr}}}}}}}}]}}
---
{apiVersion: example.com/v1, kind: Pool, metadata: {name: lan, $(uses /spec/addresses/0 POOL)},
 spec: {addresses: [192.0.2.0/28]}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: setup, $(uses /spec/template/spec/hostname SITE_NAME)},
 spec: {template: {spec: {hostname: none, restartPolicy: Never, containers: [{name: app, image: none.invalid/app:1}]}}}}
YAML
}

test_missing_and_invalid_values() {
	set_value berlin HOST=berlin.invalid
	check "the objects are accepted" apply_shop
	check "a missing value blocks its site" eventually is_blocked_by shop oslo HOST
	check "the blocked site is exported" eventually exports 'placement_sites{placement="shop",state="blocked"} 1'
	check "the other site gets its value" eventually has_host berlin berlin.invalid
	check "a Service with allocated addresses is valid" eventually prints berlin twin_field berlin services .metadata.labels.city
	set_value oslo 'HOST=not a "host"'
	check "an invalid value blocks its site" eventually is_blocked_by shop oslo 'spec.rules[0].host'
	check "the invalid value is not delivered" has_host oslo ''
	set_value oslo HOST=oslo.invalid
	check "a corrected value is delivered" eventually has_host oslo oslo.invalid
	check "values are not local changes" eventually exports 'placement_sites{placement="shop",state="ready"} 2'
	check "the Placement is not stalled" exports 'placement_stalled{placement="shop"} 0'
	check "the fleet keeps the placeholder" prints placeholder.invalid fleet -n shop get ingress web -o 'jsonpath={..host}'
}

test_stages() {
	fleet patch placement shop --type merge -p '{"spec": {"stages": [
		{"name": "canary", "siteSelector": {"matchLabels": {"name": "berlin"}}}, {"name": "rest", "approval": "Manual"}]}}' >/dev/null
	check "the first rollout is complete" placement_completes shop
	set_value berlin HOST=new.berlin.invalid
	set_value oslo HOST=new.oslo.invalid
	check "a changed value reaches the canary" eventually has_host berlin new.berlin.invalid
	check "the wait for approval is exported" eventually exports 'placement_phase{placement="shop",phase="NeedsApproval"} 1'
	check "the second stage keeps its value" has_host oslo oslo.invalid
	check "the stage is approved" "$kedge" fleet approve shop
	check "the second stage gets its value" eventually has_host oslo new.oslo.invalid
	fleet -n shop annotate --overwrite service web 'kedge.dev/site-fields={"/spec/clusterIP": "HOST"}' >/dev/null
	check "a cluster IP cannot differ" placement_reaches shop Refused
	check "the refusal is exported" eventually exports 'placement_stalled{placement="shop"} 1'
}

test_jobs_and_custom_resources() {
	set_value berlin POOL=everything
	check "a Job and a custom resource are accepted" eventually apply_batch
	fleet create -f - >/dev/null <<<'{"apiVersion": "kedge.dev/v1alpha1", "kind": "Placement", "metadata": {"name": "batch"},
		"spec": {"siteSelector": {"matchLabels": {"name": "berlin"}}}}'
	check "the schema of a custom resource applies" eventually is_blocked_by batch berlin 'spec.addresses[0]'
	set_value berlin POOL=192.0.2.16/28
	check "the custom resource gets its value" eventually prints 192.0.2.16/28 twin_field berlin pools '.spec.addresses[0]'
	check "the Job gets its value" eventually prints berlin twin_field berlin jobs .spec.template.spec.hostname
	check "the site is no longer blocked" eventually exports 'placement_sites{placement="batch",state="blocked"} 0'
}

fleet_hub_start
fleet_serve_start --listen-metrics-urls "$metrics_url"
for name in berlin oslo; do
	site_invite "$name"
	site_start "$name"
	background "$name-manager" python3 "$root/tests/fleet/answer_receipts.py" "$(endpoint_of "$work/$name")"
	fleet_label_site "$name" "name=$name"
done
check "the controller reports that it runs" eventually exports 'controller_success_timestamp_seconds [1-9][0-9]*'
test_missing_and_invalid_values
test_stages
test_jobs_and_custom_resources
fleet delete placement shop >/dev/null
check "a deleted Placement has no metrics" eventually omits '^kedge_fleet_.*"shop"' curl -sf -m 10 "$metrics_url/metrics"
kill "$(cat "$work/fleet/kedge.pid")"
check "the service stops cleanly" exits_with 0 fleet
finish
