#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# clients.sh [helm] [flux] : real Helm and Flux's real kustomize-controller deliver through the fleet's API server to one
# site with a real control plane. They must report success only after the rollout has passed, and failure when it halts.
# Flux's source-controller is not built: `publish` serves the artifact and writes the status of the GitRepository.
# HUB=sqlite (the default) or HUB=etcd. Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
clients=${CLIENTS_BIN:-$("$root/tests/fleet/clients/build.sh")} || exit $?
chart=$root/tests/fleet/clients/chart
export KUBECONFIG=$fleet_kubeconfig HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm

app= # the name of the namespace and the Placement in use
site() { at_site berlin -n "$app" "$@"; }
field() { site get "$1" -o "jsonpath={$2}"; }
image() { field deployment/web '.spec.template.spec.containers[0].image'; }
is_absent() { prints '' site get "$1" --ignore-not-found -o name; }
approve() { "$kedge" fleet approve "$app"; }

site_keys() {
	ETCDCTL_ENDPOINTS=$(endpoint_of "$work/berlin") "$ETCD_BIN/etcdctl" get --prefix /registry/ --keys-only
}

# The second stage holds each rollout after the site has become ready, until the test approves it.
placement() {
	cat <<YAML
apiVersion: kedge.dev/v1alpha1
kind: Placement
metadata: {name: $app}
spec:
  siteSelector: {}
  stages: [{name: canary, siteSelector: {matchLabels: {ring: canary}}}, {name: rest, approval: Manual}]
YAML
}

# The pause gives a client time to report too early; Flux looks every 5 s.
is_held() { # JSONPATH VALUE: of the site's Deployment
	eventually prints "$2" field deployment/web "$1" && placement_reaches "$app" NeedsApproval && sleep 6
}

is_held_with_tag() { is_held '.spec.template.spec.containers[0].image' "none.invalid/web:$1"; }

# --- Helm ---------------------------------------------------------------------------------------

helm() { "$clients/helm" --namespace "$app" "$@"; }
helm_start() { background helm "$clients/helm" --namespace "$app" "$@" --wait --timeout 10m; }
helm_upgrade() { helm_start upgrade shop "$chart" --reuse-values "$@"; }
helm_waits() { alive_file "$work/helm/kedge.pid" || { cat "$work/helm/log" && false; }; }

# `check` runs this in the test's own shell, which is the parent of helm.
helm_exits() { # STATUS PATTERN
	eventually is_gone "$(cat "$work/helm/kedge.pid")"
	exits_with "$1" helm && grep "$2" "$work/helm/log"
}

helm_passes_after_approval() { # WHAT
	check "$1 waits for the last stage" helm_waits
	approve >/dev/null
	check "$1 succeeds" helm_exits 0 'STATUS: deployed'
	check "the rollout has passed when $1 returns" eventually prints Complete placement_field "$app" .phase
}

test_helm_install() {
	app=shop
	placement | fleet apply -f - >/dev/null
	helm_start install shop "$chart" --create-namespace
	check "the site is ready" is_held_with_tag 1
	helm_passes_after_approval "helm install"
	check "the cluster-scoped object is delivered" site get clusterrole/shop-reader
	helm_upgrade --set tag=2
	check "the site has the upgrade" is_held_with_tag 2
	helm_passes_after_approval "helm upgrade"
	check "the fleet has the release Secrets" fleet -n shop get secret sh.helm.release.v1.shop.v{1,2}
	check "the site has no release Secret" omits 'sh\.helm\.release' site_keys
}

test_helm_halt() {
	helm_upgrade --set unschedulable=true
	check "a bad upgrade fails" helm_exits 1 'Deployment/shop/web not ready. status: Failed'
	check "the rollout has halted" placement_reaches shop Halted
	wire berlin cut >/dev/null
	helm_start rollback shop
	check "the rollback needs the site" placement_reaches shop NeedsSites
	check "helm rollback waits for the site" helm_waits
	wire berlin up >/dev/null
	check "helm rollback succeeds" helm_exits 0 'Rollback was a success'
	check "the site has the good release" prints '' field deployment/web .spec.template.spec.nodeSelector
}

# An autoscaler at the site has the same effect.
test_helm_scaled_site() {
	site scale deployment/web --replicas 3 >/dev/null
	site scale statefulset/db --replicas 1 >/dev/null
	check "the site is modified" placement_site_reaches shop berlin Modified
	helm_upgrade --set tag=3
	check "the scaled site has the upgrade" is_held_with_tag 3
	helm_passes_after_approval "an upgrade of a scaled site"
	check "the site keeps its replicas" prints 3 field deployment/web .status.readyReplicas
}

test_helm_configuration() {
	wire berlin cut >/dev/null
	helm_upgrade --set greeting=hallo
	check "helm does not wait for a ConfigMap" helm_exits 0 'STATUS: deployed'
	check "kedge does" ends_with 1 '' "$kedge" fleet status shop --wait --timeout 3s
	wire berlin up >/dev/null
	helm_upgrade --set greeting=hei --set checksum=true
	check "the ConfigMap is delivered" eventually prints hei field configmap/settings .data.greeting
	check "the site is ready" is_held_with_tag 3
	helm_passes_after_approval "an upgrade with a checksum"
}

test_helm_hook() {
	helm_upgrade --set hook=true --set tag=4
	check "the hook runs at the site" eventually prints 1 field job/migrate .status.succeeded
	check "the hook is a rollout of its own" is_held_with_tag 3
	approve >/dev/null
	check "the upgrade follows the hook" is_held_with_tag 4
	helm_passes_after_approval "an upgrade with a hook"
}

test_helm_uninstall() {
	check "helm uninstall succeeds" helm uninstall shop --wait --timeout 90s
	check "the removal needs approval" placement_reaches shop NeedsApproval
	check "the site keeps its objects" site get deployment/web statefulset/db daemonset/agent service/web configmap/settings
	approve >/dev/null
	check "the approval removes them" eventually is_absent deployment/web
}

# --- Flux ---------------------------------------------------------------------------------------

source=$work/source
commit=

source_definition() { # KIND PLURAL
	cat <<YAML
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: $2.source.toolkit.fluxcd.io},
 spec: {group: source.toolkit.fluxcd.io, scope: Namespaced, names: {plural: $2, kind: $1},
  versions: [{name: v1, served: true, storage: true,
   schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
YAML
}

# The fleet's API server also stands in for the cluster in which Flux runs. The Kustomization "store" reaches the fleet
# through a kubeconfig, as in the manual. The Kustomization "tenant" is in the namespace that is delivered.
flux_objects() {
	cat <<YAML
{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: apps, namespace: flux-system},
 spec: {url: "https://none.invalid/apps", interval: 1h}}
---
{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: store, namespace: flux-system},
 spec: {sourceRef: {kind: GitRepository, name: apps}, path: ./store, kubeConfig: {secretRef: {name: fleet}},
  targetNamespace: store, prune: true, wait: true, timeout: 10m, interval: 1h}}
---
{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: tenant, namespace: store},
 spec: {sourceRef: {kind: GitRepository, name: apps, namespace: flux-system}, path: ./tenant, prune: true, interval: 1h}}
YAML
}

flux_start() {
	artifact_port=$(free_port)
	mkdir -p "$source"/{store,tenant} "$work/artifacts"
	background artifacts python3 -m http.server --bind 127.0.0.1 --directory "$work/artifacts" "$artifact_port"
	{
		cat "$clients/kustomizations.yaml"
		source_definition GitRepository gitrepositories
		source_definition OCIRepository ocirepositories
		source_definition Bucket buckets
		source_definition ExternalArtifact externalartifacts
	} | fleet create -f - &&
		fleet wait --for condition=Established --timeout 90s crd --all &&
		fleet create namespace flux-system && fleet create namespace store &&
		fleet -n flux-system create secret generic fleet --from-file "value=$fleet_kubeconfig" &&
		flux_objects | fleet create -f - || return
	background flux env TMPDIR="$work/flux" "$clients/kustomize-controller" --metrics-addr 0 --health-addr 0
	eventually prints '["finalizers.fluxcd.io"]' fleet -n store get kustomization tenant -o 'jsonpath={.metadata.finalizers}'
}

# Does what source-controller does after a commit.
publish() {
	local file digest
	commit=main@sha1:$(sha1sum <<<"$commit" | cut -d ' ' -f 1)
	file=${commit#*:}.tar.gz
	tar -C "$source" -czf "$work/artifacts/$file" store tenant
	digest=$(sha256sum <"$work/artifacts/$file" | cut -d ' ' -f 1)
	fleet -n flux-system patch gitrepository apps --type merge -p "{\"status\": {\"artifact\": {\"path\": \"$file\",
		\"url\": \"http://127.0.0.1:$artifact_port/$file\", \"revision\": \"$commit\", \"digest\": \"sha256:$digest\",
		\"lastUpdateTime\": \"$(date -u +%FT%TZ)\"}}}" >/dev/null
}

publish_app() { # FLAGS... of helm template
	echo '{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "store"}}' >"$source/store/namespace.yaml"
	{ placement && echo '  recheck: Requested'; } >"$source/store/placement.yaml"
	helm template store "$chart" "$@" >"$source/store/app.yaml"
	publish
}

flux_condition() { # TYPE: prints it, if it is about the latest commit
	fleet -n flux-system get kustomization store -o json | jq -r --arg type "$1" --arg commit "$commit" \
		'.status | select(.lastAttemptedRevision == $commit) | .conditions[] | select(.type == $type) |
		"\(.status) \(.reason): \(.message)"'
}

flux_waits() { ends_with 0 "Unknown Progressing: Running health checks for revision $commit" flux_condition Healthy; }
flux_succeeds() { eventually ends_with 0 "True ReconciliationSucceeded: Applied revision: $commit" flux_condition Ready; }
flux_fails() { eventually ends_with 0 "$1" flux_condition Ready; } # MESSAGE

flux_passes_after_approval() { # WHAT
	check "$1 waits for the last stage" flux_waits
	approve >/dev/null
	check "$1 succeeds" flux_succeeds
	check "the rollout has passed when $1 succeeds" prints Complete placement_field store .phase
}

test_flux_delivery() {
	app=store
	check "Flux starts" flux_start
	publish_app
	check "the site is ready" is_held_with_tag 1
	flux_passes_after_approval "the first commit"
	publish_app --set tag=2
	check "the site has the second commit" is_held_with_tag 2
	flux_passes_after_approval "the second commit"
	check "the site has none of Flux's objects" omits 'fluxcd\.io|flux-system' site_keys
}

# Flux retries only after an hour, so it must not fail in between. The service is frozen while Flux applies the commit and
# reads the status for the first time. Its API server is another process, which keeps running.
flux_repairs_halt() { # WHAT FLAGS... of helm template
	kill -STOP "$(cat "$work/fleet/kedge.pid")"
	publish_app "${@:2}"
	eventually flux_waits >/dev/null
	sleep 6
	check "$1 does not get the previous result" flux_waits
	kill -CONT "$(cat "$work/fleet/kedge.pid")"
}

test_flux_halt() {
	publish_app --set tag=2 --set unschedulable=true
	check "a bad commit fails" flux_fails 'failed early due to stalled resources'
	check "the rollout has halted" placement_reaches store Halted
	flux_repairs_halt "the revert" --set tag=2
	check "the revert succeeds" flux_succeeds
	check "the site has the good commit" prints '' field deployment/web .spec.template.spec.nodeSelector

	site create configmap prices --from-literal tea=2 >/dev/null
	echo '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "prices"}}' >"$source/store/prices.yaml"
	publish_app --set tag=3
	check "a blocked site fails the commit" flux_fails 'failed early due to stalled resources'
	check "the blocked site is unchanged" prints none.invalid/web:2 image
	rm "$source/store/prices.yaml"
	flux_repairs_halt "a repair that changes no Deployment" --set tag=3
	check "the site has the repair" is_held_with_tag 3
	flux_passes_after_approval "the repair"
	publish_app --set tag=2
	check "the site has the earlier commit" is_held_with_tag 2
	flux_passes_after_approval "the earlier commit"
}

uids() {
	site get {deployment,service}/web statefulset/db daemonset/agent configmap/settings -o 'jsonpath={.items[*].metadata.uid}'
}

test_flux_empty_directory() {
	local before cluster_ip
	before=$(uids)
	cluster_ip=$(field service/web .spec.clusterIP)
	rm "$source"/store/*
	publish
	check "Flux applies the empty directory" flux_succeeds
	check "Flux has pruned everything at the fleet" eventually prints '' \
		fleet get namespace/store placement/store --ignore-not-found -o name
	check "the site is unselected" eventually prints Unselected \
		fleet get site berlin -o 'jsonpath={.metadata.labels.placement\.kedge\.dev/store}'
	check "the site keeps its objects" prints "$before" uids
	check "the site keeps its Service" site get service/web
	publish_app --set tag=2
	check "the restored directory is a new revision" is_held_with_tag 2
	flux_passes_after_approval "the restored directory"
	check "the site's objects were not created again" prints "$before" uids
	check "the Service keeps its cluster IP" prints "$cluster_ip" field service/web .spec.clusterIP

	rm "$source/store/app.yaml"
	publish
	check "the removal of the application needs approval" placement_reaches store NeedsApproval
	check "the site keeps its objects until then" prints "$before" uids
	approve >/dev/null
	check "the approval removes them" eventually is_absent deployment/web
}

declare -A parts=([helm]='install halt scaled_site configuration hook uninstall' [flux]='delivery halt empty_directory')
[ $# -gt 0 ] || set -- helm flux
fleet_hub_start
fleet_site_start berlin
fleet_serve_start
fleet_label_site berlin ring=canary
for client in "$@"; do
	failed_before=$failed
	for part in ${parts[$client]:?the clients are helm and flux}; do
		say "$client: $part"
		"test_${client}_$part"
		[ "$failed" = "$failed_before" ] || break # each part builds on the one before
	done
done
finish
