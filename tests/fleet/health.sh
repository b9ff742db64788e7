#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# health.sh [CASE...] : which sites count as ready or failed. The site berlin has a real control plane with a simulated
# node, and oslo only answers receipts. The test writes the statuses that operators and a kubelet would write.
# HUB=sqlite (the default) or HUB=etcd. Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"

# Each case has a namespace and a Placement, whose name is $app.
canary='siteSelector: {matchLabels: {ring: canary}}'
site() { at_site berlin -n "$app" "$@"; }
apply() { printf -- '---\n%s\n' "$1" | fleet -n "$app" apply -f -; }
give() { eventually apply "$1" >/dev/null || die "cannot apply $1"; }
place() { give "{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: $app}, spec: {$1}}"; }
set_status() { eventually site patch "$1" --subresource status --type merge -p "status: {$2}" >/dev/null; }
has_field() { eventually prints "$3" site get "$1" -o "jsonpath={$2}"; } # OBJECT PATH VALUE
status_has() { eventually prints true placement_field "$app" ".upToDate and ($1)"; }
summary() { placement_site_field "$app" berlin 'select(.upToDate) | "\(.state): \(.message)"'; }
matches() { summary | grep "$1" || { summary && false; }; }
berlin_is() { eventually matches "^$1: .*${2:-}"; } # STATE [PATTERN OF THE MESSAGE]
not_ready() { "$kedge" get "$1" -n "$app" --sites berlin --not-ready --no-headers; }
phases() { grep "has a new phase.*\b$app\b" "$work/fleet/log"; }

define() { # GROUP KIND
	give "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: ${2,,}s.$1, labels: {kedge.dev/placement: $app}},
  spec: {group: $1, scope: Namespaced, names: {kind: $2, plural: ${2,,}s}, versions: [{name: v1, served: true,
   storage: true, subresources: {status: {}},
   schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}"
}

workload() { # KIND NAME VERSION SPEC; the Pods of the version "broken" find no node
	local selector=
	[ "$3" != broken ] || selector='absent: label'
	give "{apiVersion: apps/v1, kind: $1, metadata: {name: $2}, spec: {$4, selector: {matchLabels: {app: $2}},
  template: {metadata: {labels: {app: $2}},
   spec: {nodeSelector: {$selector}, containers: [{name: app, image: 'none.invalid/app:$3'}]}}}}"
}

plan() { give "{apiVersion: upgrade.cattle.io/v1, kind: Plan, metadata: {name: k3s}, spec: {version: $1+k3s1}}"; }
plan_reports() { # VERSION STATUS REASON
	set_status plan/k3s "latestVersion: $1-k3s1,
  conditions: [{type: LatestResolved, status: 'True'}, {type: Complete, status: '$2', reason: $3}]"
}

test_plan() {
	define upgrade.cattle.io Plan
	plan v1
	place "$canary"
	plan_reports v1 True Complete
	check "a complete Plan is ready" placement_completes "$app"
	plan v2
	check "the previous success does not count" berlin_is Progressing 'has not seen'
	plan_reports v2 False JobFailed
	check "a failed Plan halts the rollout" status_has '.phase == "Halted" and (.problems[0].message | test("JobFailed"))'
	check "kedge get agrees" ends_with 0 'Failed: Complete is False' not_ready plans
	plan v3
	check "the previous failure does not count" berlin_is Progressing 'has not seen'
	plan_reports v3 True Complete
	check "the corrected Plan completes" placement_reaches "$app" Complete
}

test_chart() {
	define helm.cattle.io HelmChart
	give '{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: web}, spec: {chart: web, version: v1}}'
	place "$canary"
	check "a HelmChart waits for its Job" berlin_is Progressing 'helm-install-web is absent'
	site create -f - >/dev/null <<YAML
---
{apiVersion: batch/v1, kind: Job, metadata: {name: helm-install-web}, spec: {suspend: true, template: {spec: {
 restartPolicy: OnFailure, containers: [{name: helm, image: none.invalid/helm, env: [{name: VERSION, value: v1}]}]}}}}
YAML
	check "kedge get reads the Job" eventually ends_with 0 'is not complete' not_ready helmcharts
	site patch job helm-install-web -p 'spec: {suspend: false}' >/dev/null
	check "the Job's success completes the rollout" placement_completes "$app"
	check "kedge get agrees" prints_nothing not_ready helmcharts
	give '{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: web}, spec: {chart: web, version: v2}}'
	check "the previous Job does not count" berlin_is Progressing 'has not seen'
}

test_rules() {
	local revision
	define example.com Light
	give '{apiVersion: example.com/v1, kind: Light, metadata: {name: door}}'
	place "$canary"
	set_status light/door 'color: red'
	check "an unknown kind is named" status_has '.phase == "Complete" and .unjudgedKinds == ["Light.example.com"]'
	check "kubectl shows it" prints Light.example.com fleet get placement "$app" -o 'jsonpath={.status.unjudgedKinds[*]}'
	check "the text shows it" ends_with 0 Light.example.com "$kedge" fleet status "$app"
	revision=$(placement_field "$app" .revision)
	place "$canary, health: [{group: example.com, ready: [{path: '.status.color == green'}]}]"
	check "an invalid rule is named" status_has '.phase == "Invalid" and (.message | contains("health[0].ready[0]"))'
	place "$canary, health: [{group: example.com, kinds: [Light], ready: [{path: .status.color, values: [green]}],
  failed: [{path: .status.color, values: [red]}]}]"
	check "a new rule takes effect" status_has '.phase == "Halted" and .unjudgedKinds == null'
	set_status light/door 'color: green'
	check "the site recovers without a release" status_has ".phase == \"Complete\" and .revision == \"$revision\""
}

follow_advice() { # POD
	local words
	berlin_is Progressing "kubectl delete pod .* $1" || return
	read -ra words <<<"$(summary | sed 's/.*`kubectl //; s/`.*//')"
	at_site berlin "${words[@]}" --wait=false && placement_reaches "$app" Complete
}

test_database() {
	workload StatefulSet db broken 'replicas: 3'
	place "$canary"
	check "the first Pod is pending" has_field pod/db-0 .status.phase Pending
	workload StatefulSet db 1 'replicas: 3'
	check "the advice repairs a broken installation" follow_advice db-0
	workload StatefulSet db broken 'replicas: 3'
	check "the update reaches the last Pod" has_field pod/db-2 .spec.nodeSelector.absent label
	check "no Pod is named while the template is broken" berlin_is Progressing '2 of 3 replicas are ready$'
	workload StatefulSet db 1 'replicas: 3'
	check "the advice completes a rollback" follow_advice db-2
}

start_soak() { # DURATION
	workload Deployment web 1 'replicas: 2, minReadySeconds: 5'
	place "$canary, progressDeadline: 40s, stages: [{name: canary, soak: $1}]"
	check "the canary soaks" placement_reaches "$app" Soaking
}

recovers() { status_has '.sites.progressing == 1' && placement_reaches "$app" Soaking; }

test_soak() {
	local count
	start_soak 1h
	sleep 40 # The deadline of the delivery passes.
	site delete "$(site get pods -o name | head -n 1)" --wait=false >/dev/null
	check "the site recovers from a replaced Pod" recovers
	for count in 3 4 5 6; do
		site scale deployment web --replicas "$count" >/dev/null
		check "the site recovers from scaling to $count" recovers
	done
	check "the rollout has never halted" omits Halted phases
	place "$canary, progressDeadline: 40s, stages: [{name: canary, soak: 1s}]"
	check "the stage passes" placement_reaches "$app" Complete
}

crash() { # The Pod is available again after minReadySeconds.
	local pod status
	pod=$(site get pods -o name | head -n 1)
	for status in False True; do
		site patch "$pod" --subresource status >/dev/null \
			-p "status: {conditions: [{type: Ready, status: '$status', lastTransitionTime: '$(date -u +%FT%TZ)'}]}"
	done
}

halts_after_crash() {
	crash
	sleep 12
	prints Halted placement_field "$app" .phase
}

# Crashes within a minute count as one, so the soak time would be over before the third.
test_crashes() {
	start_soak 1m
	crash
	check "the site recovers from one crash" recovers
	check "continued crashes halt the rollout" within 240 halts_after_crash
	check "the stage has not passed meanwhile" prints '' placement_field "$app" '.stages[0].passedRevision'
	check "the Pod is available again" has_field deployment/web .status.availableReplicas 2
	check "the hub has seen that" eventually prints_nothing not_ready deployments
	check "the site stays failed" berlin_is Failed
	workload Deployment web 2 'replicas: 2'
	check "a new release gets a new chance" placement_reaches "$app" Soaking
}

setting() { give "{apiVersion: v1, kind: ConfigMap, metadata: {name: prices}, data: {list: $1}}"; }
setting_at_oslo() { "$kedge" get configmap prices -n "$app" --sites oslo -o json | jq -r .object.data.list; }

test_away() {
	setting good
	place "siteSelector: {}, stages: [{name: canary, $canary}, {name: rest}]"
	check "the first release completes" placement_completes "$app"
	setting bad
	check "the second release completes" placement_completes "$app"
	wire berlin cut >/dev/null
	setting good
	check "the rollback waits for the canary" status_has '.phase == "NeedsSites" and (.message | test("--skip-away"))'
	check "oslo still has the second release" prints bad setting_at_oslo
	check "the operator skips the canary" "$kedge" fleet approve "$app" --skip-away
	check "oslo gets the rollback" eventually prints good setting_at_oslo
	check "the rollback completes" placement_reaches "$app" Complete
	setting next
	check "the next release waits again" placement_reaches "$app" NeedsSites
	wire berlin up >/dev/null
	check "the canary follows when it returns" has_field configmap/prices .data.list next
}

test_lost() {
	local is_listed='.sites.away == 1 and .problems[0].site == "berlin"'
	workload Deployment web broken 'replicas: 1'
	place "$canary, progressDeadline: 15s"
	check "the release fails" berlin_is Failed 'replicas are available'
	wire berlin cut >/dev/null
	workload Deployment web 1 'replicas: 1'
	check "the disconnected site stays a problem" status_has "$is_listed"
	fleet_serve_stop
	fleet_serve_start
	place "$canary, progressDeadline: 16s" # The new controller must write a status.
	check "a new controller lists it too" status_has "$is_listed"
	wire berlin up >/dev/null
	check "the problem ends with the correction" status_has '.phase == "Complete" and .problems == []'
}

fleet_hub_start
fleet_sites_start berlin
site_invite oslo
site_start oslo
background oslo-manager python3 "$root/tests/fleet/answer_receipts.py" "$(endpoint_of "$work/oslo")"
fleet_serve_start
fleet_label_site berlin ring=canary
[ $# != 0 ] || set -- plan chart rules database soak crashes away lost
for app; do
	declare -F "test_$app" >/dev/null || die "there is no case $app"
	give "{apiVersion: v1, kind: Namespace, metadata: {name: $app}}"
	"test_$app"
done
finish
