#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# boundary.sh [writes] [connections] : what passes between a twin and its site, with real API servers.
#
#   writes        APIServices are delivered, and other objects that do not replicate are reported.
#   connections   The twin's API server connects to no address of the site.
#
# With HELM, that program also installs a chart. Accepts HUB=etcd. Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/fleet/twin/own_network.sh
. "$root/tests/fleet/twin/own_network.sh"
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm
blocked='kedge blocks connections'

site() { at_site berlin -n shop "$@"; }
twin() { at_cloud berlin -n shop "$@"; }
field() { "$1" get apiservice "v1.$2" --ignore-not-found -o "jsonpath=$3"; } # SERVER GROUP PATH
has_priority() { eventually prints "$2" field site "$1" '{.spec.versionPriority}'; } # GROUP PRIORITY
report() {
	status_of "$work/hub" | jq -r '[.sites[]."not-replicated-objects"[]? | "\(.key | sub(".*/"; ""))=\(.cause)"] | join(" ")'
}
reports() { eventually prints "$*" report; }

api_service() { # GROUP PRIORITY
	echo ---
	echo "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.$1}, spec: {group: $1, version: v1,
	groupPriorityMinimum: 100, versionPriority: $2, service: {namespace: shop, name: web, port: 8443}}}" | tr '\t' ' '
}
apply_api() { api_service "$2" "$3" | "$1" apply -f -; } # SERVER GROUP PRIORITY

test_delivery() {
	check "an APIService is created" apply_api twin a.example 1
	check "it arrives" has_priority a.example 1
	check "the API server's own writes are not reported" reports ''
	check "the site injects a CA" site patch apiservice v1.a.example -p '{"spec": {"caBundle": "Y2E="}}'
	check "the hub has the CA" eventually ends_with 0 Y2E= \
		"$ETCD_BIN/etcdctl" get /sites/berlin/registry/deliveredapiservices/v1.a.example
	apply_api twin a.example 2 >/dev/null
	check "an update arrives" has_priority a.example 2
	check "the site keeps the CA" prints Y2E= field site a.example '{.spec.caBundle}'
	check "the twin does not get it" prints '' field twin a.example '{.spec.caBundle}'

	{ apply_api site own.example 9 && apply_api twin own.example 1 && apply_api twin kedge.dev 1; } >/dev/null
	check "refusals are reported" reports v1.kedge.dev=not-deliverable v1.own.example=refused-by-site
	kedge_stop "$work/hub"
	[ "${HUB:-}" = etcd ] || hub_start # A twin in etcd also changes while no hub runs.
	check "another one is created" eventually apply_api twin b.example 1
	# The site's breaker would hold the deletion of a third delivered APIService.
	check "the others are deleted" twin delete apiservice v1.a.example v1.own.example v1.kedge.dev
	[ "${HUB:-}" != etcd ] || hub_start
	check "the creation arrives" has_priority b.example 1
	check "the deletion arrives" has_priority a.example ''
	check "the reports end" reports ''
	check "the site keeps its own" has_priority own.example 9
}

test_writes() {
	local all='view=maintained-by-site stray=namespace observed=rule catch-all=rule'
	test_delivery
	{
		twin label clusterrole view by=user
		twin -n default create configmap stray
		twin create configmap observed --from-literal a=1
		twin label flowschema catch-all by=user
		twin create configmap ordinary
	} >/dev/null
	check "each cause is reported" reports "$all"
	check "the text names an object" ends_with 0 'default/stray: The hub' "$kedge" status --data-dir "$work/hub/data"
	check "the metric counts them" eventually ends_with 0 'kedge_sync_not_replicated{site="berlin"} 4' \
		curl -s "$(endpoint_of "$work/hub")/metrics"
	check "the status page has a notice" eventually ends_with 0 '"not-replicated"' curl -s "$page/status.json"
	kedge_stop "$work/hub"
	hub_start
	check "the report survives a restart" reports "$all"
	check "objects are deleted" eventually twin delete --wait=false clusterrole/view configmap/observed flowschema/catch-all
	check "their reports end" reports stray=namespace
	"$kedge" site set berlin --namespaces shop,default --data-dir "$work/hub/data" >/dev/null
	check "a wider filter replicates the object" eventually site -n default get configmap stray
	check "its report ends" reports ''
}

definition() { # NAME KIND CLIENT_CONFIG
	local schema='served: true, schema: {openAPIV3Schema: {type: object}}'
	cat <<YAML
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: $1.shop.example},
 spec: {group: shop.example, scope: Namespaced, names: {plural: $1, kind: $2, categories: [all]},
        conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: $3}},
        versions: [{name: v1beta1, storage: true, $schema}, {name: v1, storage: false, $schema}]}}
YAML
}

create_site_objects() {
	site create -f - <<YAML && site patch pod web --subresource status -p "{\"status\": {\"podIP\": \"$address\"}}"
$(definition prices Price "{url: 'https://$address:8443/'}")
$(definition offers Offer '{service: {namespace: shop, name: web, port: 8443}}')
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: ExternalName, externalName: $address}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}
---
{apiVersion: v1, kind: Node, metadata: {name: till},
 status: {addresses: [{type: InternalIP, address: $address}], daemonEndpoints: {kubeletEndpoint: {Port: 10250}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {nodeName: till, containers: [{name: web, image: web}]}}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: web},
 subsets: [{addresses: [{ip: $address, targetRef: {kind: Pod, namespace: shop, name: web}}], ports: [{port: 8443}]}]}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, labels: {kubernetes.io/service-name: web}},
 addressType: IPv4, ports: [{port: 8443}], endpoints: [{addresses: [$address], targetRef: {kind: Pod, namespace: shop, name: web}}]}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: web},
 webhooks: [{name: web.shop.example, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {url: 'https://$address:8443/'},
             rules: [{apiGroups: [shop.example], apiVersions: ['*'], operations: ['*'], resources: ['*']}]}]}
YAML
}

create_stored() { twin create -f - <<<$'---\n'"{apiVersion: shop.example/v1beta1, kind: $1, metadata: {name: milk}}"; } # KIND
site_definition() {
	ETCDCTL_ENDPOINTS=$(endpoint_of "$work/berlin") "$ETCD_BIN/etcdctl" get --print-value-only \
		/registry/apiextensions.k8s.io/customresourcedefinitions/prices.shop.example | jq -cen 'input | .spec'
}

test_helm() {
	local helm=("$HELM" --kubeconfig "$work/berlin.cloud/pki/admin.conf" -n shop)
	mkdir -p "$work/chart/templates"
	printf 'apiVersion: v2\nname: probe\nversion: 1.0.0\n' >"$work/chart/Chart.yaml"
	api_service helm.example '{{ .Release.Revision }}' >"$work/chart/templates/api.yaml"
	check "Helm installs" "${helm[@]}" install probe "$work/chart" --wait --timeout 60s
	check "Helm upgrades" "${helm[@]}" upgrade probe "$work/chart" --wait --timeout 60s
	check "Helm uninstalls" "${helm[@]}" uninstall probe --wait --timeout 60s
}

test_connections() {
	local spec path
	check "the site's objects are created" create_site_objects
	check "they arrive" eventually prints $address twin get pod web -o 'jsonpath={.status.podIP}'
	spec=$(site_definition)
	"$root/tests/kube/cluster.sh" apiserver-stop "$work/berlin" KILL # Each connection is now the twin's.
	background listener python3 -uc '
import select, socket, sys
servers = [socket.create_server((sys.argv[1], port)) for port in (8443, 10250)]
print("listening")
while True:
    select.select(servers, [], [])[0][0].accept()[0].close()
    print("connected")' $address
	check "the listener runs" eventually grep listening "$work/listener/log"

	check "an APIService is created" apply_api twin c.example 1
	check "its condition has the reason" eventually ends_with 0 "$blocked" field twin c.example '{.status}'
	check "kubectl get all works" ends_with 0 pod/web twin get all
	check "discovery lists the other groups" grep deployments <(twin api-resources)
	check "the stored version is written" eventually create_stored Price
	check "also with a webhook behind a Service" eventually create_stored Offer
	kedge_stop "$work/berlin.cloud" # A watch cache would now have to convert objects to become ready.
	rm "$work/berlin.cloud/apiserver.log"
	cloud_start berlin
	check "the stored version is read" ends_with 0 milk twin get prices.v1beta1.shop.example
	check "a conversion by URL fails" ends_with 1 "$blocked" twin get prices
	check "a conversion by Service fails" ends_with 1 "$blocked" twin get offers milk
	check "the client is not asked to retry" ends_with 1 '500 Internal' twin get prices -l '!a' -v 6
	check "kubectl get all lists the other objects" ends_with 1 pod/web twin get all -l '!a'
	check "logs need the hub's socket" ends_with 1 --control-socket twin logs web
	check "exec needs it too" ends_with 1 --control-socket twin exec web -- true
	for path in nodes/till namespaces/shop/pods/web:8443 namespaces/shop/services/web; do
		check "the proxy to $path fails" ends_with 1 "$blocked" twin get --raw "/api/v1/$path/proxy/"
	done
	[ -z "${HELM:-}" ] || test_helm
	check "nothing has connected" prints listening cat "$work/listener/log"
	check "the site is in sync" eventually is_even berlin
	check "the site's definition is unchanged" prints "$spec" site_definition
}

[ $# -gt 0 ] || set -- writes connections
printf 'profile: twin\nrules:\n- {key: configmaps/shop/observed, flow: up}\n' >"$work/rules.yaml"
page=http://127.0.0.1:$(free_port)
fleet_hub_start --sync-rules "$work/rules.yaml" --listen-admin-urls "$page"
site_invite berlin
"$kedge" site set berlin --namespaces shop --data-dir "$work/hub/data" >/dev/null
site_start berlin --sync-rules "$work/rules.yaml"
"$root/tests/kube/cluster.sh" apiserver "$work/berlin" "$(endpoint_of "$work/berlin")" || die "the site's API server does not start"
site create namespace shop >/dev/null
eventually is_even berlin || die "the site is not in sync"
cloud_start berlin
for part in "$@"; do "test_$part"; done
finish
