#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# apiservers.sh [twin] [fleet] : `kedge twin` and `kedge fleet serve` with real API servers. With HUB=etcd, the hub keeps
# its twins in an etcd. The site emulates an older Kubernetes, and encrypts its Secrets.
# Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
need_tool jq jq
kedge=${KEDGE:-$root/build/kedge}
if [ -z "${KUBE_BIN:-}" ]; then
	paths=$("$root/tests/kube/build.sh") || exit $?
	while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
fi
: "${ETCD_BIN:=$("$root/tests/kube/build-etcd.sh" | tail -n 1)}"
export PATH=$KUBE_BIN:$PATH
work=$(mktemp -d)
export KUBECACHEDIR=$work/kubectl
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
# shellcheck source=tests/fleet/twin/checks.sh
. "$root/tests/fleet/twin/checks.sh"
trap 'sites_stop; [ -n "${KEEP:-}" ] || rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP

minor=$(($(kube-apiserver --version | cut -d. -f2) - 2))
site() { at_site berlin "$@"; }
twin() { kubectl --kubeconfig "$work/twin/pki/admin.conf" "$@"; }
fleet() { kubectl --kubeconfig "$work/fleet/pki/admin.conf" "$@"; }
emulated_minor() { "$1" get --raw /version | jq -r .emulationMinor; }
matches() { [[ $("${@:2}" | tee /dev/stderr) =~ $1 ]]; }

start_site() {
	cat >"$work/encryption.yaml" <<YAML
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{secretbox: {keys: [{name: k, secret: $(head -c 32 /dev/urandom | base64)}]}}]
YAML
	hub_start
	ETCDCTL_ENDPOINTS=$(keys_endpoint "$work/hub")
	export ETCDCTL_ENDPOINTS
	site_invite berlin
	echo 'gates: {others-may-not-write: [{namespaces: [kube-public]}]}' >"$work/gates.yaml"
	site_start berlin --sync-rules "$work/gates.yaml"
	"$root/tests/kube/cluster.sh" apiserver "$work/berlin" "$(endpoint_of "$work/berlin")" \
		--emulated-version="1.$minor" --encryption-provider-config="$work/encryption.yaml" || exit 1
	site create -f - >/dev/null <<YAML || exit 1
{apiVersion: v1, kind: Node, metadata: {name: till}, status: {nodeInfo: {kubeletVersion: v1.$minor.3+k3s1}}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}, imagePullSecrets: [{name: images}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: pin}, stringData: {pin: "1234"}}
---
{apiVersion: v1, kind: Service, metadata: {name: kube-dns, namespace: kube-system},
 spec: {clusterIP: 10.0.0.10, ports: [{port: 53}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: till}, spec: {type: NodePort, ports: [{port: 80, nodePort: 31080}]}}
YAML
	until_true 90 is_even berlin || die "the site does not get in sync"
}

rbac_versions() { site get clusterroles,clusterrolebindings -o 'jsonpath={.items[*].metadata.resourceVersion}'; }

dry_runs() {
	local i
	for i in $(seq 40); do
		echo "--- {apiVersion: v1, kind: Service, metadata: {name: dry-$i}, spec: {ports: [{port: 80}]}}"
	done | sed 's/^--- /---\n/' | twin create --dry-run=server -f -
}

test_twin() {
	local rbac
	rbac=$(rbac_versions)
	check "kubectl works without the site's encryption key" ends_with 0 node/till \
		"$kedge" twin berlin -- kubectl get nodes -o name
	background twin "$kedge" twin berlin --serve --dir "$work/twin/pki" --address "localhost:$(free_port)" \
		--encryption-provider-config "$work/encryption.yaml"
	check "the service gets ready" is_ready twin
	check "it emulates the site's version" prints "$minor" emulated_minor twin
	check "it reads encrypted Secrets" prints MTIzNA== twin get secret pin -o 'jsonpath={.data.pin}'
	check "a Pod is accepted" twin run there --image=none.invalid/a:1
	check "the Pod has its account, pull secret and token" eventually matches '^default images kube-api-access-' \
		site get pod there -o 'jsonpath={.spec.serviceAccountName} {.spec.imagePullSecrets[*].name} {.spec.volumes[*].name}'
	check "the site's node port is refused" ends_with 1 range twin create service nodeport a --tcp=80 --node-port=31080
	check "the site's cluster IP is refused" ends_with 1 'failed to allocate' \
		twin create service clusterip b --tcp=80 --clusterip="$(site get service till -o 'jsonpath={.spec.clusterIP}')"
	check "a Service is accepted" twin create service nodeport camera --tcp=80
	check "it gets values that the site allocates last" eventually matches '^10\.0\.0\.([0-9]{1,2}|1[0-2][0-9]) 300[0-4][0-9]$' \
		site get service camera -o 'jsonpath={.spec.clusterIP} {.spec.ports[0].nodePort}'
	check "the site reserves the address" eventually matches camera site get ipaddresses
	check "server-side dry runs, as Flux makes them, succeed" dry_runs
	check "a Service of the site can be changed" twin label service till tier=front
	check "no ClusterIPOutOfRange at the site" prints '' site get events -A -o name \
		--field-selector reason=ClusterIPOutOfRange
	check "the site's RBAC is unchanged" prints "$rbac" rbac_versions
	kill -TERM "$(cat "$work/twin/kedge.pid")"
	check "the service stops" exits_with 0 twin
}

site_field() { fleet get site "$1" -o "jsonpath={$2}"; }

shows_held() {
	local held
	held=$(status_of "$work/berlin" | jq '.peers[0].held')
	[ "$held" -gt 0 ] && prints "$held" site_field berlin .status.heldAtSite
}

start_fleet() {
	background fleet "$kedge" fleet serve --dir "$work/fleet/pki" --address "127.0.0.1:$fleet_port" \
		--service-cluster-ip-range 10.0.0.128/25
	check "the fleet's API server gets ready" is_ready fleet
}

test_fleet() {
	fleet_port=$(free_port)
	start_fleet
	check "it emulates the oldest site" prints "$minor" emulated_minor fleet
	check "the site is ready" eventually fleet wait --for=condition=Ready site/berlin --timeout=1s
	check "a site can be labelled" fleet label site berlin ring=canary
	check "a site can be annotated" fleet annotate site berlin values.kedge.dev/city=Berlin
	check "a Service gets values of the fleet" matches '^10\.0\.0\.(12[89]|1[3-9][0-9]|2[0-9]{2}) 300[4-8][0-9]$' \
		fleet create service nodeport web --tcp=80 -o 'jsonpath={.spec.clusterIP} {.spec.ports[0].nodePort}'
	"$ETCD_BIN/etcdctl" put /sites/berlin/registry/configmaps/kube-public/held \
		'{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"held","namespace":"kube-public","uid":"1"}}' >/dev/null
	check "it shows what the site holds" eventually shows_held
	site_invite oslo
	check "a new site appears" eventually prints Invited site_field oslo .status.state
	kedge_stop "$work/berlin"
	check "a disconnected site is away" eventually prints Away site_field berlin .status.state
	check "its label and annotation stay" prints 'canary Berlin' \
		site_field berlin '.metadata.labels.ring} {.metadata.annotations.values\.kedge\.dev/city'
	"$kedge" site remove berlin --data-dir "$work/hub/data" >/dev/null
	check "a removed site says so" eventually prints Removed site_field berlin .status.state
	check "its object can be deleted" fleet delete site berlin
	"$kedge" site add rome --data-dir "$work/hub/data" >/dev/null 2>&1
	check "a later site appears" eventually prints Invited site_field rome .status.state
	check "the deleted object stays deleted" ends_with 1 NotFound fleet get site berlin
	check "the hub reports no stray key" prints null jq '."stray-key"' <(status_of "$work/hub")
	kill -TERM "$(cat "$work/fleet/kedge.pid")"
	check "the fleet's API server stops" exits_with 0 fleet
}

start_site
[ $# -gt 0 ] || set -- twin fleet
for part; do "test_$part"; done
finish
