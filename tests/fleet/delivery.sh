#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# delivery.sh [--short] : Placements from a real fleet API server to one site with a real control plane. --short leaves
# out the partition and the halt, which wait for timeouts. HUB=sqlite (the default) or HUB=etcd.
# Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"

shop() { fleet -n shop "$@"; }
site() { at_site berlin -n shop "$@"; }
field() { site get "$1" -o "jsonpath={$2}"; }
image() { field deployment/web '.spec.template.spec.containers[0].image'; }
is_absent() { prints '' site get "$1" --ignore-not-found -o name; }
set_spec() { fleet patch placement shop --type merge -p "{\"spec\": $1}"; }
state_label() { fleet get site berlin -o 'jsonpath={.metadata.labels.placement\.kedge\.dev/shop}'; }

manifests() {
	local pod='spec: {containers: [{name: app, image: none.invalid/app:1}]'
	cat <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: "1", b: "1"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: pin, finalizers: [example.com/keep]}, stringData: {pin: "1234"}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: NodePort, selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1, selector: {matchLabels: {app: web}},
 template: {metadata: {labels: {app: web}}, $pod}}}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}},
 template: {metadata: {labels: {app: agent}}, $pod}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: setup}, spec: {template: {$pod, restartPolicy: Never}}}}
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
 metadata: {name: tills.example.com, labels: {kedge.dev/placement: shop}},
 spec: {group: example.com, scope: Namespaced, names: {plural: tills, kind: Till},
  versions: [{name: v1, served: true, storage: true,
   schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
YAML
}

apply() { printf -- '---\n%s\n' "$1" | shop apply -f -; }
placement() { apply "{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: $1}, spec: $2}"; }

test_first_delivery() {
	check "an invalid Placement is rejected" ends_with 1 soak placement shop '{siteSelector: {}, stages: [{name: a, soak: 1 day}]}'
	check "a reserved name is rejected" ends_with 1 reserved placement none '{siteSelector: {}}'
	site create namespace shop >/dev/null
	site create configmap settings --from-literal a=local >/dev/null
	check "the manifests are accepted" apply "$(manifests)"
	check "a custom resource is accepted" eventually apply '{apiVersion: example.com/v1, kind: Till, metadata: {name: one}, spec: {n: 1}}'
	fleet annotate site berlin values.kedge.dev/CITY=Berlin >/dev/null
	check "the Placement is accepted" placement shop '{siteSelector: {matchLabels: {type: shop}},
		stages: [{name: canary, siteSelector: {matchLabels: {ring: canary}}, soak: 1s, maxFailed: 0%}, {name: rest}]}'
	check "an existing object halts the rollout" ends_with 1 'configmaps/shop/settings already exists' placement_completes shop
	check "the blocked site is unchanged" is_absent service/web
	set_spec '{"existing": "Replace"}' >/dev/null
	check "the rollout completes" placement_completes shop
	check "the existing object is replaced" prints 1 field configmap/settings .data.a
	check "the Deployment is rolled out at the fleet" shop rollout status deployment/web --timeout=20s
	check "the DaemonSet is rolled out at the fleet" shop rollout status daemonset/agent --timeout=20s
	check "the Job is complete at the fleet" shop wait --for=condition=Complete job/setup --timeout=20s
	check "the Placement is ready" fleet wait --for=condition=Ready placement/shop --timeout=20s
	check "the Service has the fleet's address" prints "$(shop get service web -o 'jsonpath={.spec.clusterIP}')" \
		field service/web .spec.clusterIP
	check "the custom resource is served" eventually prints '{"name":"one"}' \
		bash -c "kubectl --kubeconfig '$work/berlin/pki/admin.conf' get tills -A -o json | jq -c '.items[].metadata | {name}'"
	check "the site has its values" prints '{"CITY":"Berlin","SITE_NAME":"berlin"}' field configmap/site .data
	check "the Site has a label" eventually prints Ready state_label
	fleet annotate --overwrite site berlin values.kedge.dev/CITY=Potsdam >/dev/null
	check "a new value is delivered" eventually prints Potsdam field configmap/site .data.CITY
}

test_local_changes() {
	site patch configmap settings -p '{"data": {"b": "local"}}' >/dev/null
	site set resources deployment/web --limits memory=1Gi >/dev/null
	site scale deployment/web --replicas 2 >/dev/null
	check "the site is modified" placement_site_reaches shop berlin Modified
	check "the changed field is named" ends_with 0 'changed at the site: data[b]' "$kedge" fleet status shop --site berlin
	shop patch configmap settings -p '{"data": {"a": "2"}}' >/dev/null
	shop set image deployment/web app=none.invalid/app:2 >/dev/null
	shop set image daemonset/agent app=none.invalid/app:2 >/dev/null
	check "the update completes" placement_completes shop
	check "the image is new" prints none.invalid/app:2 image
	check "the DaemonSet's pod is new" eventually prints none.invalid/app:2 site get pods -l app=agent -o 'jsonpath={..spec..image}'
	check "a local key stays" prints '{"a":"2","b":"local"}' field configmap/settings .data
	check "local replicas stay" prints 2 field deployment/web .spec.replicas
	"$kedge" fleet status shop --site berlin --replaced >"$work/replaced.json"
	check "the replaced limit was saved" prints 1Gi jq -r '.items[-1].spec.template.spec.containers[0].resources.limits.memory' "$work/replaced.json"
	check "kubectl accepts the saved copies" site apply --dry-run=server -f "$work/replaced.json"
	check "a reset is accepted" ends_with 0 '"site": "berlin"' "$kedge" fleet reset shop --site berlin --output json
	check "the site is ready again" placement_site_reaches shop berlin Ready
	check "the local key is reset" prints 1 field configmap/settings .data.b
}

test_disconnected_site() {
	local generation
	generation=$(field deployment/web .metadata.generation)
	wire berlin cut >/dev/null
	shop set image deployment/web app=none.invalid/withdrawn:1 >/dev/null
	check "minReady holds the stage" placement_reaches shop NeedsSites
	check "kubectl waits" ends_with 1 'timed out' shop rollout status deployment/web --timeout=2s
	shop set image deployment/web app=none.invalid/app:3 >/dev/null
	check "the next revision is made" placement_reaches shop NeedsSites
	wire berlin up >/dev/null
	check "the site catches up" placement_completes shop
	check "it has the latest image" prints none.invalid/app:3 image
	check "it never had the withdrawn revision" prints '' site get replicasets \
		-o 'jsonpath={.items[?(@.spec.template.spec.containers[0].image=="none.invalid/withdrawn:1")].metadata.name}'
	check "the generation has risen" test "$(field deployment/web .metadata.generation)" -gt "$generation"
}

test_halt_and_rollback() {
	local good
	good=$(placement_field shop .revision)
	set_spec '{"progressDeadline": "5s"}' >/dev/null
	shop patch deployment web -p '{"spec": {"template": {"spec": {"nodeSelector": {"no": "where"}}}}}' >/dev/null
	check "kubectl reports the halt" ends_with 1 'exceeded its progress deadline' shop rollout status deployment/web --timeout=90s
	check "kedge names the object" eventually ends_with 1 'deployments/shop/web has not become ready' placement_completes shop
	set_spec '{"progressDeadline": "10m"}' >/dev/null
	shop patch deployment web -p '{"spec": {"template": {"spec": {"nodeSelector": null}}}}' >/dev/null
	check "the rollback completes" placement_completes shop
	check "the old manifests have the old name" prints "$good" placement_field shop .revision
	check "kubectl reports success again" shop rollout status deployment/web --timeout=20s
}

test_deletions() {
	local uid
	uid=$(field job/setup .metadata.uid)
	set_spec '{"paused": true}' >/dev/null
	check "the fleet finishes deletions" shop delete --timeout=60s secret/pin daemonset/agent job/setup
	shop create job setup --image none.invalid/app:2 >/dev/null
	check "a paused Placement makes no revision" placement_reaches shop Paused
	set_spec '{"paused": false}' >/dev/null
	check "removing a workload needs approval" placement_reaches shop NeedsApproval
	check "the site still has it" site get daemonset agent
	check "the removal is approved" "$kedge" fleet approve shop
	check "the rollout completes" placement_completes shop
	check "the workload is deleted" is_absent daemonset/agent
	check "the finalizer is respected" test -n "$(field secret/pin .metadata.deletionTimestamp)"
	check "the site finishes the deletion" site patch secret pin --type merge -p '{"metadata": {"finalizers": null}}'
	check "the Secret is gone" is_absent secret/pin
	check "the Job is a new object" prints_other "$uid" field job/setup .metadata.uid
	check "only the new Job has a pod" eventually prints none.invalid/app:2 site get pods -l job-name=setup -o 'jsonpath={..spec..image}'

	check "a selected site cannot be removed" ends_with 1 'selects the site' "$kedge" fleet remove shop --site berlin
	check "the fleet finishes deleting a namespace" fleet delete namespace shop --timeout=60s
	check "the Placement says so" placement_reaches shop NamespaceDeleted
	fleet delete placement shop >/dev/null
	check "the site is unselected" eventually prints Unselected state_label
	check "the site keeps its objects" site get deployment/web service/web
	check "a removal is accepted" "$kedge" fleet remove shop --site berlin
	check "the objects are removed" eventually is_absent deployment/web
	check "the label is removed" eventually prints '' state_label
	check "the namespace and the definition stay" site get namespace/shop crd/tills.example.com
}

parts=(first_delivery local_changes disconnected_site halt_and_rollback deletions)
[ "${1:-}" != --short ] || parts=(first_delivery local_changes deletions)
fleet_hub_start
printf 'Host name;Type;Ring\r\nberlin;shop;canary\r\n' |
	"$kedge" site add --from - --data-dir "$work/hub/data" --address 127.0.0.1:1 >"$work/batch" 2>&1 ||
	die "the spreadsheet is refused: $(cat "$work/batch")"
fleet_site_start berlin
fleet_serve_start
check "the Site has the spreadsheet's labels" eventually prints InSync \
	fleet get sites -l type=shop,ring=canary -o 'jsonpath={.items[*].status.state}'
for part in "${parts[@]}"; do
	say "$part"
	"test_$part"
	[ "$failed" = 0 ] || break # each part builds on the one before
done
check "the service logs no error" ends_with 1 '' grep -E '"(level|lvl)":"error".*fleet' "$work/fleet/log"
finish
