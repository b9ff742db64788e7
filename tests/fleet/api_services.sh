#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# api_services.sh [api] [addresses] : APIServices and the addresses of Services, with real API servers and Helm.
# FLEET_FLAGS has more flags for `kedge fleet serve`. Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
clients=${CLIENTS_BIN:-$("$root/tests/fleet/clients/build.sh")} || exit $?
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm
api=v1beta1.metrics.k8s.io

site() { at_site berlin "$@"; }
release() { "$clients/helm" --kubeconfig "$fleet_kubeconfig" -n probe "$@" --wait --timeout 60s; }
get() { "$1" get "${@:3}" -o "jsonpath=$2"; } # SERVER PATH OBJECT...
is_absent() { prints '' "$1" get "${@:2}" --ignore-not-found -o name; }
carrier() { "$ETCD_BIN/etcdctl" get --print-value-only "/sites/berlin/registry/deliveredapiservices/$api" | jq -r "$1"; }
connections() { grep -c connected "$work/listener/log" || true; }

place() { # NAME
	fleet create namespace "$1" && fleet create -f - <<<"{\"apiVersion\": \"kedge.dev/v1alpha1\", \"kind\": \"Placement\",
		\"metadata\": {\"name\": \"$1\"}, \"spec\": {\"siteSelector\": {}}}"
}

api_service() { # GROUP SERVICE PRIORITY
	cat <<YAML
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.$1}
spec:
  group: $1
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: $3
  insecureSkipTLSVerify: true
  service: {namespace: probe, name: $2, port: $port}
YAML
}

# The listener answers every request, and logs each connection.
start_listener() {
	port=$(free_port)
	background listener python3 -uc '
import http.server, ssl, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path.count("/") == 3 else 404)
        self.end_headers()
        self.wfile.write(b"{\"kind\": \"APIResourceList\", \"apiVersion\": \"v1\", \"resources\": []}")
class Server(http.server.ThreadingHTTPServer):
    def finish_request(self, request, address):
        print("connected")
        super().finish_request(context.wrap_socket(request, server_side=True), address)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2] + ".crt", sys.argv[2] + ".key")
Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()' "$port" "$work/fleet/pki/admin"
}

write_chart() {
	mkdir -p "$work/chart/templates"
	printf 'apiVersion: v2\nname: probe\nversion: 1.0.0\n' >"$work/chart/Chart.yaml"
	api_service metrics.k8s.io listener '{{ .Release.Revision }}' >"$work/chart/templates/api.yaml"
	fleet create service externalname listener --external-name 127.0.0.1 --dry-run=client -o yaml \
		>"$work/chart/templates/service.yaml"
}

test_api() {
	local reason='{.status.conditions[0].reason}' own
	start_listener
	write_chart
	api_service metrics.k8s.io own 99 | site create -f - >/dev/null
	own=$(get site '{.metadata.uid} {.spec}' apiservice $api)
	check "the Placement is created" place probe
	check "Helm installs" release install probe "$work/chart"
	check "the twin has the APIService" eventually prints 1 carrier .spec.versionPriority
	check "the site refuses it" eventually prints RefusedBySite carrier '.status.conditions[0].reason'
	check "the site is not ready" placement_site_reaches probe berlin Progressing
	check "the site keeps its own" prints "$own" get site '{.metadata.uid} {.spec}' apiservice $api

	cloud_start berlin
	check "the fleet's check fails" eventually prints FailedDiscoveryCheck get fleet "$reason" apiservice $api
	check "the twin's API server does not see it" ends_with 1 NotFound at_cloud berlin get apiservice $api
	check "the fleet does not proxy" ends_with 1 ServiceUnavailable fleet get --raw /apis/metrics.k8s.io/v1beta1
	check "neither API server has connected" prints 0 connections
	check "kubectl works" fleet -n probe get all

	site delete apiservice $api >/dev/null
	check "the delivered one becomes available" eventually prints Passed carrier '.status.conditions[0].reason'
	check "the rollout completes" placement_reaches probe Complete
	check "the site has connected" test "$(connections)" -gt 0
	check "it is deleted at the site" site delete apiservice $api --wait=false
	check "the site creates it again" eventually prints Passed get site "$reason" apiservice $api
	check "Helm upgrades" release upgrade probe "$work/chart"
	check "the upgrade arrives" eventually prints 2 get site '{.spec.versionPriority}' apiservice $api
	check "the site is ready" placement_site_reaches probe berlin Ready
	check "Helm uninstalls" release uninstall probe
	check "the removal needs approval" placement_reaches probe NeedsApproval
	check "the removal is approved" "$kedge" fleet approve probe
	check "the APIService is removed" eventually is_absent site apiservice $api
	end_process "$work/berlin.cloud/kedge.pid" TERM
}

addresses() { get "$1" '{.spec.clusterIP} {.spec.ports[0].nodePort}' -n "$2" service "$3"; } # SERVER NAMESPACE NAME
create_service() { fleet -n "$1" create service nodeport "$2" --tcp=80 "${@:3}"; }

# The range has two node ports, so one filler forces the API server to reuse the other.
test_addresses() {
	local old uid
	{ place shop && place team && create_service shop web; } >/dev/null
	check "the Service arrives" eventually site -n shop get service web
	old=$(addresses site shop web) uid=$(get site '{.metadata.uid}' -n shop service web)
	{
		fleet patch placement team --type merge -p '{"spec": {"paused": true}}'
		create_service default filler
		fleet -n shop delete service web
		create_service team web
		fleet delete service filler
	} >/dev/null
	check "the API server reuses the port" ends_with 0 " ${old#* }" addresses fleet team web
	check "the removal needs approval" placement_reaches shop NeedsApproval
	fleet patch placement team --type merge -p '{"spec": {"paused": false}}' >/dev/null
	check "the other application arrives" eventually site -n team get service web
	check "the Service is created again" create_service shop web
	check "it gets its addresses back" eventually prints "$old" addresses fleet shop web
	check "no approval is needed" placement_reaches shop Complete
	check "the site's Service was not recreated" prints "$uid" get site '{.metadata.uid}' -n shop service web
	check "the cluster IP is allocated" ends_with 1 'already allocated' \
		fleet create service clusterip other --tcp=80 --clusterip "${old% *}"
	check "both ports are allocated" ends_with 1 full create_service default other
}

[ $# -gt 0 ] || set -- api addresses
fleet_hub_start
fleet_site_start berlin
# shellcheck disable=SC2086 # The flags are separate words.
fleet_serve_start --service-node-port-range 30050-30051 ${FLEET_FLAGS:-}
fleet_label_site berlin tier=test
for part in "$@"; do "test_$part"; done
finish
