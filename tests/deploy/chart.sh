#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# chart.sh : the Helm chart refuses wrong values, and a real API server accepts what it renders from right ones.
# tests/kube/kind/chart runs the Pods.
set -uo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../lib/checks.sh"
kedge=${BUILD:-$root/build/release}/kedge
helm=$("$root/tests/fleet/clients/build.sh" helm)/helm || exit $?
paths=$("$root/tests/kube/build.sh") || exit $?
while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
work=$(mktemp -d)
trap 'end_process "$work/api/apiserver.pid" KILL; end_process "$work/kedge.pid" KILL; rm -rf "$work"' EXIT
export PATH=$KUBE_BIN:$PATH KUBECONFIG=$work/api/pki/admin.conf KUBECACHEDIR=$work/cache

url=http://127.0.0.1:$(free_port)
"${bare[@]}" "$kedge" serve --data-dir "$work/data" --listen-client-urls "$url" --advertise-client-urls "$url" \
	>"$work/kedge.log" 2>&1 &
echo $! >"$work/kedge.pid"
disown
"$root/tests/kube/cluster.sh" apiserver "$work/api" "$url" >"$work/api.log" 2>&1 ||
	die "no apiserver: $(tail -n 3 "$work/api.log")"
check "the namespace is created" kubectl create namespace kedge
check "it warns about Pods that are not restricted" kubectl label namespace kedge pod-security.kubernetes.io/warn=restricted
"$root/deploy/helm/package.sh" >"$work/chart.tgz"

render() { "$helm" template "${RELEASE:-kedge}" "$work/chart.tgz" -n kedge --set image.repository=kedge "$@"; }
submit() { render "$@" | kubectl create --dry-run=server --validate=strict --warnings-as-errors -o json -f -; }
objects_hold() { submit "${@:2}" | jq -s . | holds "$1"; }
refuses() { check "$1 is refused" ends_with 1 "$2" render -f - <<<"$1"; }

check "helm lint passes" "$helm" lint --strict "$work/chart.tgz" --set image.repository=kedge
for endpoints in '[]' '["http://etcd:2379"]'; do
	mode=(--set-json "etcd.endpoints=$endpoints")
	all=("${mode[@]}" -f "$here/chart-values.yaml")
	check "$endpoints: the release owns no Secret and no claim" \
		objects_hold 'length > 4 and all(.kind | IN("Secret", "PersistentVolumeClaim") | not)' "${mode[@]}"
	check "$endpoints: the fleet is optional" objects_hold 'all(.metadata.name != "kedge-fleet")' "${mode[@]}" \
		--set fleet.enabled=false
	RELEASE=$(printf 'r%052d' 0) check "$endpoints: long names stay unique" \
		objects_hold 'map([.kind, .metadata.name]) | length == (unique | length)' "${all[@]}"
	check "$endpoints: rendering is repeatable" prints "$(render "${all[@]}")" render "${all[@]}"
done
check "the Job cannot replace a CA" objects_hold '[.[].rules[]?.verbs[]] | unique == ["create", "get"]' "${mode[@]}"
check "numbers keep their form" ends_with 0 'quota-backend-bytes: 8589934592' render "${all[@]}"
check "text stays text" objects_hold 'any(..; . == "--oidc-client-id=a: \"b\" #{{c}}")' "${all[@]}"
hub_starts_with() { objects_hold "[.[].spec.template.spec.containers[]? | select(.name == \"hub\").command[:2]] == [$1]" "${@:2}"; }
check "a volume gets snapshots" hub_starts_with '["with-snapshots.sh", "7"]'
check "also with the values of an earlier chart" hub_starts_with '["with-snapshots.sh", "7"]' --set hub.snapshots=null
check "they can be turned off" hub_starts_with '["kedge", "serve"]' --set hub.snapshots=0
check "hubs on etcd take none" hub_starts_with '["kedge", "serve"]' "${mode[@]}"
check "maintenance is accepted" submit --set maintenance=true
sed -n '/^ *```yaml/,/^ *```$/ { /```/!s/^   //p }' "$root/docs/how-to/hub-in-kubernetes.md" >"$work/manual.yaml"
check "the manual's values are accepted" objects_hold 'any(.metadata.name == "kedge-twin-berlin")' -f "$work/manual.yaml"

check "the image is required" ends_with 1 image.repository render --set image.repository=
refuses 'hub: {advertize: []}' advertize
refuses 'hub: {advertise: ["https://hub:2390"]}' /hub/advertise
refuses 'hub: {config: {listen-client-urls: "http://0.0.0.0:2379"}}' 'cannot set listen-client-urls'
refuses 'fleet: {host: "fleet:6443"}' /fleet/host
refuses 'twins: [{site: Berlin, port: 6444}]' /twins/0/site
refuses 'twins: [{site: berlin, port: 6443}]' 'that of fleet'
refuses 'twins: [{site: berlin, port: 6444}, {site: berlin, port: 6445}]' twice
refuses 'oidc: {clientID: kedge}' oidc.issuerURL
refuses 'etcd: {endpoints: ["https://etcd:2379"]}' etcd.tlsSecret
refuses '{etcd: {endpoints: ["http://etcd:2379"]}, audit: {destination: volume}}' audit.destination
refuses '{etcd: {endpoints: ["http://etcd:2379"]}, maintenance: true}' etcd.replicas
finish
