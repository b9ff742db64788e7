#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# upgrades.sh : delivers the manifests of docs/how-to/upgrade-from-the-hub.md to a site with a real control plane. The
# test writes the statuses; `make test-shop` installs real packages. PLAN_MANIFESTS may name a directory with the two
# files of system-upgrade-controller, which then replace a minimal definition.
# HUB=sqlite (the default) or HUB=etcd. Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"

app='kedge-upgrade'
site() { at_site "${at:-berlin}" -n "$app" "$@"; }
has_field() { eventually prints "$3" site get "$1" -o "jsonpath={$2}"; } # OBJECT PATH VALUE
shows() { "$kedge" fleet status "$app" "${@:2}" | tr -s ' \n' ' ' | grep "$1"; } # PATTERN [FLAGS...]
ask_for() { fleet -n "$app" patch upgrade machines --type merge -p "spec: {$1}"; }
set_window() { fleet annotate --overwrite site berlin "kedge.dev/window=$1" >/dev/null; }

block_with() { # TEXT: prints the code block of the guide that contains it
	awk -v RS='```' -v text="$1" 'NR % 2 == 0 && index($0, text)' "$root/docs/how-to/upgrade-from-the-hub.md" |
		sed '1d; s/^   //'
}

report() { # TURN CONDITION
	site patch upgrade machines --subresource status --type merge >/dev/null -p "status: {turn: $1, conditions: [{$2}],
  observedGeneration: $(site get upgrade machines -o 'jsonpath={.metadata.generation}')}"
}

test_consent() {
	block_with 'kind: Upgrade' >upgrade.yaml
	sed 's/name: machines/name: other/' upgrade.yaml >other.yaml
	check "the fleet accepts the manifest" eventually fleet apply -f upgrade.yaml
	check "another name is rejected" ends_with 1 machines fleet apply -f other.yaml
	for version in v0.6.1 0.6 0.06.1 '0.6.1\n'; do
		check "the version $version is rejected" ends_with 1 spec.kedge ask_for "kedge: \"$version\""
	done
	check "a site without consent shows the cause" eventually shows 'Blocked.*does not allow upgrades'
	site create namespace "$app" >/dev/null
	jq '{apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata: {name: "upgrades.kedge.dev"},
		spec: .}' "$root/sync/kube/upgrade.json" >definition.json
	check "the site's API server accepts the definition" site create -f definition.json
	check "the Upgrade arrives" has_field upgrade/machines .spec.kedge 0.7.1
	check "it is not ready without a status" eventually shows 'no machine has reported' --site berlin
	report first 'type: Ready, status: "True", reason: Upgraded'
	check "its status completes the rollout" placement_reaches "$app" Complete
	check "the Placement has no warning" prints '' placement_field "$app" .warning
	check "kedge get has the columns" ends_with 0 Upgraded "$kedge" get upgrades -n "$app" --sites berlin
	version=$("$kedge" version | grep -Eo '[0-9]+(\.[0-9]+){2}' | sed -n 1p)
	check "the Site has the version" eventually ends_with 0 "$version" fleet get sites
}

test_failure() {
	check "the fleet copies the status" eventually ends_with 0 first fleet -n "$app" get upgrades
	ask_for 'kedge: 0.7.2' >/dev/null
	report second 'type: Ready, status: "False"'
	check "the next version arrives" has_field upgrade/machines .spec.kedge 0.7.2
	check "the copy does not replace the site's status" has_field upgrade/machines .status.turn second
	report second 'type: Stalled, status: "True", reason: Reverted, message: "second cannot sync\njournal"'
	check "a failure halts the rollout" eventually shows 'Halted.*Reverted: second cannot sync'
	ask_for 'attempt: 2' >/dev/null
	check "another attempt is a new generation" has_field upgrade/machines .metadata.generation 3
	check "it ends the halt" placement_reaches "$app" Progressing
}

# A delivery and a report can cross on the link. Like an API server, the controller ends the value with a newline.
test_crossing() {
	local key=/sites/berlin/registry/kedge.dev/upgrades/$app/machines value
	wire berlin cut >/dev/null
	report third 'type: Ready, status: "False"'
	value=$("$ETCD_BIN/etcdctl" get --print-value-only "$key" | jq -c '.spec.attempt = 3 | .metadata.generation += 1')
	"$ETCD_BIN/etcdctl" put "$key" <<<"$value" >/dev/null
	wire berlin up >/dev/null
	check "the hub's spec survives a crossing" has_field upgrade/machines .spec.attempt 3
	check "so does the site's status" has_field upgrade/machines .status.turn third
}

test_window() {
	local window
	window=$(date -u -d '12 hours' '+%H:00-%H:30 UTC')
	set_window "$window"
	check "a closed window reaches the site" has_field configmap/site .data.window "$window"
	report third 'type: Ready, status: "False", reason: WaitingForWindow'
	check "the site is scheduled" placement_site_reaches "$app" berlin Scheduled
	"$kedge" fleet approve "$app" --now >/dev/null
	check "urgency removes the window" has_field configmap/site .data.window ''
	set_window never
	check "a freeze overrides the urgency" has_field configmap/site .data.window never
	fleet annotate site berlin kedge.dev/window- >/dev/null
	check "the freeze ends" has_field configmap/site .data.window ''
}

# A pair with a dead machine never becomes ready.
test_dead_machine() {
	local name
	for name in paris rome; do
		fleet_label_site $name ring=main
		at_site $name create namespace "$app" >/dev/null
		at_site $name create -f definition.json >/dev/null
	done
	report third 'type: Ready, status: "True", reason: Upgraded'
	for name in paris rome; do check "$name gets the Upgrade" eventually at_site $name -n "$app" get upgrade machines; done
	at=rome report first 'type: Ready, status: "True", reason: Upgraded'
	fleet patch placement "$app" --type merge -p 'spec: {progressDeadline: 10s}' >/dev/null
	check "paris misses the deadline" placement_site_reaches "$app" paris Failed
	check "the rollout still completes" placement_reaches "$app" Complete
}

test_removal() {
	check "the manifest can be deleted" fleet delete -f upgrade.yaml --wait=false --ignore-not-found
	check "the Placement is gone" eventually shows Deleted
	check "the site is stopped" has_field configmap/site .data.window never
	check "the site keeps its status" has_field upgrade/machines .status.turn third
	"$kedge" fleet remove "$app" --site berlin >/dev/null
	check "a removal deletes the Upgrade" has_field upgrades '.items[*]' ''
	check "it keeps the definition and the namespace" site get crd/upgrades.kedge.dev "namespace/$app"
}

# Runs the script of the Plan's first step with a curl that saves the URL, and prints the release in that URL.
# shellcheck disable=SC2016 # for the inner shell
prepare_plan() {
	local script
	script=$(site get plan k3s-server -o 'jsonpath={.spec.prepare.args[0]}') && mkdir -p agent/images &&
		SYSTEM_UPGRADE_PLAN_LATEST_VERSION=v1.35.6-k3s1 sh -ec 'curl() { echo "$6" >"$5"; }; sync() { :; }
			'"${script//\/var\/lib\/rancher\/k3s/$PWD}" && cut -d / -f 8 agent/images/k3s-airgap-images-*.tar.zst
}

test_plan() {
	app='system-upgrade'
	cat >crd.yaml <<YAML
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: plans.upgrade.cattle.io},
 spec: {group: upgrade.cattle.io, scope: Namespaced, names: {kind: Plan, plural: plans}, versions: [{name: v1,
  served: true, storage: true, subresources: {status: {}},
  schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
YAML
	fleet create namespace "$app" --dry-run=client -o yaml >system-upgrade-controller.yaml
	[ -z "${PLAN_MANIFESTS:-}" ] || cp "$PLAN_MANIFESTS"/{crd,system-upgrade-controller}.yaml .
	site label node till node-role.kubernetes.io/control-plane=true kubernetes.io/{os=linux,hostname=till} >/dev/null
	block_with 'kind: Plan' >k3s.yaml
	check "the recipe for k3s runs" env KUBECONFIG="$fleet_kubeconfig" sh -ec "$(block_with 'apply -f k3s.yaml')"
	check "the Plan arrives" has_field plan/k3s-server .spec.postCompleteDelay 5m
	check "its first step replaces the air-gap archive" prints v1.35.6+k3s1 prepare_plan
	check "it is not ready without a status" eventually shows 'k3s-server has not become ready' --site berlin
	site patch plan k3s-server --subresource status --type merge >/dev/null -p "status: {
  latestVersion: $(site get plan k3s-server -o 'jsonpath={.spec.version}' | tr + -),
  conditions: [{type: LatestResolved, status: 'True'}, {type: Complete, status: 'True'}]}"
	check "a complete Plan is ready" placement_site_reaches "$app" berlin Ready
}

fleet_hub_start
fleet_sites_start berlin
fleet_serve_start
fleet_label_site berlin ring=canary
cd "$work" || exit 1
test_consent
test_failure
test_crossing
test_window
fleet_sites_start paris rome
test_dead_machine
test_removal
test_plan
finish
