#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# limits.sh : delivery to a site with the gate hub-manages, with real API servers and Helm; the loss of its database,
# and a restore. HUB=sqlite (the default) or HUB=etcd. PARTS selects doctor, delivery or losses.
# Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
HELM=${HELM:-$("$root/tests/fleet/clients/build.sh" helm)/helm} || exit
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm
LEVEL='pod-security.kubernetes.io/enforce'

berlin() { "$kedge" "$@" --data-dir "$work/berlin/data"; }
pending() { berlin pending list --output json | jq -rn '[input.pending[].key | ltrimstr("/registry/")] | sort | join(" ")'; }
column() { fleet get site "$1" --output 'jsonpath={.status.hubManages}'; }
store() { "${bare[@]}" "$ETCD_BIN/etcdctl" --endpoints "$(endpoint_of "$work/berlin")" "$@"; }
has_key() { store get --keys-only "$1" | grep .; }
release() { "$HELM" --kubeconfig "$fleet_kubeconfig" upgrade --install app "$work/chart" -n shop --create-namespace --wait --timeout 4m; }
create_namespace() {
	at_site berlin create -f - <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $1, labels: {name: $1, $LEVEL: baseline}}}"
}

# The chart has every kind that the gate allows.
write_chart() {
	local kind pod='containers: [{name: app, image: app}]' selector='{matchLabels: {app: web}}'
	local job="{template: {spec: {restartPolicy: Never, $pod}}}"
	mkdir -p "$work/chart/templates"
	echo '{apiVersion: v2, name: app, version: 1.0.0}' >"$work/chart/Chart.yaml"
	object() { printf -- '---\napiVersion: %s\nkind: %s\nmetadata: {name: web%s}\n%s\n' "$1" "$2" "${4:-}" "${3:+spec: $3}"; }
	{
		for kind in Deployment StatefulSet DaemonSet; do
			object apps/v1 $kind "{selector: {matchLabels: {app: $kind}}, template: {metadata: {labels: {app: $kind}}, spec: {$pod}}}"
		done
		for kind in ConfigMap Secret ServiceAccount; do object v1 $kind; done
		object batch/v1 Job "$job" ', annotations: {helm.sh/hook: "pre-install,pre-upgrade"}'
		object batch/v1 CronJob "{schedule: '@yearly', jobTemplate: {spec: $job}}"
		object v1 Service '{ports: [{port: 80}]}'
		object v1 PersistentVolumeClaim '{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}}'
		object networking.k8s.io/v1 Ingress '{defaultBackend: {service: {name: web, port: {number: 80}}}}'
		object networking.k8s.io/v1 NetworkPolicy "{podSelector: $selector}"
		object policy/v1 PodDisruptionBudget "{selector: $selector, maxUnavailable: 1}"
		object autoscaling/v2 HorizontalPodAutoscaler '{maxReplicas: 1, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}'
	} >"$work/chart/templates/all.yaml"
}

delivery() {
	write_chart
	simulated_cluster_start berlin
	fleet_serve_start
	fleet_label_site berlin type=shop
	at_site berlin create -f - >/dev/null <<<'{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk},
 spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1}, hostPath: {path: /srv}}}'
	fleet create namespace shop --save-config >/dev/null
	fleet -n shop create configmap first >/dev/null
	fleet create -f - >/dev/null <<<'{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: shop},
 spec: {siteSelector: {matchLabels: {type: shop}}}}'
	once "nothing is delivered before the site has its namespaces" \
		eventually prints 'namespaces/kedge-system replicasets/kedge-system/shop' pending
	# The hub does not see the second namespace in time, and creates it too.
	once "the site creates the first one" create_namespace kedge-system
	once "the hub's Namespace is held" eventually prints namespaces/shop pending
	once "the site creates the second one" create_namespace shop
	once "the delivery completes" placement_completes shop
	once "Helm installs a release with a hook" release
	once "Helm upgrades it" release
	once "the rollout completes" placement_completes shop
	once "the site has the hook and its values" at_site berlin -n shop get job/web configmap/site
	once "the Namespace is no local change" placement_site_reaches shop berlin Ready
	cloud_start berlin
	once "the twin's API server has started" eventually is_even berlin
	once "nothing is pending" prints '' pending

	fleet label namespace shop team=a >/dev/null
	once "a label of the Namespace is held" placement_site_reaches shop berlin Held
	fleet label namespace shop team- >/dev/null
	once "the hub can withdraw it" placement_site_reaches shop berlin Ready
	for pair in berlin=shop plain=everything; do
		once "the Site objects show $pair" eventually prints "${pair#*=}" column "${pair%=*}"
	done
	fleet_serve_stop
	kedge_stop "$work/berlin.cloud"
	"$root/tests/kube/cluster.sh" stop "$work/berlin"
}

doctor_says() { # TEXT FLAG...
	grep "$1" <<<"$("$kedge" doctor --output json "${@:2}")"
}

doctor() {
	echo "{data-dir: $work/plain/data, sync-rules: $work/rules.yaml}" >"$work/limited.yaml"
	once "doctor shows the limit of the running server" \
		doctor_says 'only applications in the namespaces shop' --data-dir "$work/berlin/data"
	once "it warns about a limit that is only in the file" \
		doctor_says 'does not apply that list' --config-file "$work/limited.yaml"
}

losses() {
	local own=/registry/roles/kube-system/own later=/registry/roles/kube-system/later
	store put $own 1 >/dev/null
	once "the hub has the site's objects" berlin wait $own
	kedge_stop "$work/berlin"
	rm "$work"/berlin/data/kedge.db*
	site_start berlin
	once "a site that has lost its database recovers by itself" eventually has_key $own
	once "it holds nothing" eventually prints '' pending

	kedge_stop "$work/berlin"
	mkdir "$work/copy" && cp -a "$work"/berlin/data/kedge.db* "$work/copy"
	site_start berlin
	for key in $later /bootstrap/0123456789ab; do
		eventually store put "$key" 1 >/dev/null
		once "the hub has $key" berlin wait "$key"
	done
	kedge_stop "$work/berlin"
	rm -r "$work"/berlin/data/kedge.db* && cp -a "$work"/copy/* "$work/berlin/data"
	site_start berlin
	once "a restored site does not trust writes that carry its own name" \
		eventually prints "/bootstrap/0123456789ab ${later#/registry/}" pending
	once "it says that they may be its own" ends_with 0 'says that this site wrote' berlin pending list --output json
	once "an operator approves them" berlin pending approve --all
	once "the site has its object again" has_key $later
}

echo 'gates: {hub-manages: [shop]}' >"$work/rules.yaml"
# The gate must have no effect at a hub. In tests/shop, the hub has no rule file.
fleet_hub_start --sync-rules "$work/rules.yaml"
for name in berlin plain; do site_invite $name; done
site_start berlin --sync-rules "$work/rules.yaml"
site_start plain
for part in ${PARTS:-doctor delivery losses}; do $part; done
finish
