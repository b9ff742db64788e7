#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# kube.sh [KEDGE] : one real control plane moves from etcd to kedge, to a kine's file and back, and into an etcd again:
# its apiserver fills an etcd over TLS, and runs on what was imported and exported. All objects are compared each time.
# Prints how long the apiserver was away each time. Minutes; tests/kube/build.sh builds what it runs.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
kedge=$(realpath "${1:-$here/../../../build/kedge}")
paths=$("$here/../../kube/build.sh") || exit $?
while IFS='=' read -r name value; do
	export "$name=$value"
done <<<"$paths"
store=$here/../../kube/store.sh
cluster=$here/../../kube/cluster.sh
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-move.XXXXXX")
passed=0
cleanup() {
	local status=$? dir
	"$cluster" stop "$work/cluster" >/dev/null 2>&1 || true
	for dir in old new kine again back; do "$store" kill "$work/$dir" 2>/dev/null || true; done
	if [ $status -eq 0 ]; then rm -rf "$work"; else say "the folder $work is kept"; fi
}
trap cleanup EXIT

kube() { "$KUBE_BIN/kubectl" --kubeconfig "$work/cluster/pki/admin.conf" "$@"; }
pass() {
	say "ok: $*"
	passed=$((passed + 1))
}

# All objects but those that change while nobody does anything; $1: a jq filter for each.
objects() {
	local kind
	for kind in $(kube api-resources --verbs=list -o name | sort |
		grep -vE '^(events|leases|componentstatuses|apiservices|ipaddresses|servicecidrs)'); do
		kube get "$kind" -A -o json | jq -cS ".items[] | $1"
	done
}

# move DIR KIND : the apiserver's endpoint becomes that of the store in DIR.
move() {
	local endpoint
	endpoint=$(sed -n "s/^STORE_ENDPOINT='\(.*\)'/\1/p" "$work/$1/store.env")
	sed -i -E "s#--etcd-servers=[^ )]*#--etcd-servers=$endpoint#" "$work/cluster/cluster.env"
}

pki=$work/cluster/pki
"$here/../../kube/pki.sh" "$pki" 1
"$store" init "$work/old" etcd "$ETCD_BIN/etcd" tls "$pki"
"$store" start "$work/old"
endpoint=$(sed -n "s/^STORE_ENDPOINT='\(.*\)'/\1/p" "$work/old/store.env")
tls=(--cacert "$pki/ca.crt" --cert "$pki/store-client.crt" --key "$pki/store-client.key")
say "a control plane on etcd"
"$cluster" start "$work/cluster" "$endpoint"
kube apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Node
metadata: {name: fake, annotations: {kwok.x-k8s.io/node: fake}, labels: {type: kwok}}
status: {allocatable: {cpu: 32, memory: 256Gi, pods: 110}, capacity: {cpu: 32, memory: 256Gi, pods: 110}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 20
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
YAML
for i in $(seq 100); do
	printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: c%s, namespace: default}\ndata: {text: "%s"}\n---\n' "$i" "$RANDOM"
done | kube apply -f - >/dev/null
kube rollout status deployment/web --timeout=300s
old_revision=$(kube get configmap c1 -o jsonpath='{.metadata.resourceVersion}')

say "to kedge"
"$cluster" controllers-stop "$work/cluster"
objects . >"$work/objects.old"
begun=$(now_ms)
"$cluster" apiserver-stop "$work/cluster" TERM
mkdir "$work/new"
"$kedge" import --endpoints "$endpoint" "${tls[@]}" --data-dir "$work/new/data"
"$store" init "$work/new" kedge "$kedge" tls "$pki"
"$store" start "$work/new"
move new
"$cluster" apiserver-start "$work/cluster"
say "the apiserver was away for $(($(now_ms) - begun)) ms"
objects . >"$work/objects.new"
cmp "$work/objects.old" "$work/objects.new" || die "objects differ; diff $work/objects.old $work/objects.new"
pass "all $(wc -l <"$work/objects.old") objects are the same, resourceVersions too"
kube get --raw "/api/v1/configmaps?watch=1&timeoutSeconds=5&resourceVersion=$old_revision" >"$work/watch" 2>&1 || true
grep -q 'too old resource version' "$work/watch" || die "an old watch is not told to list anew: $(head -c 300 "$work/watch")"
pass "who watches from an old resourceVersion is told to list anew"
kube get configmap c1 -o json | jq '.data.text = "changed"' | kube replace -f - >/dev/null
[ "$(kube get configmap c1 -o jsonpath='{.metadata.resourceVersion}')" -gt 1000000000 ] || die "revisions went back"
pass "an object that was read before is replaced, under a higher resourceVersion"
"$store" stop "$work/old"
"$cluster" revive "$work/cluster"
kube scale deployment/web --replicas=30 >/dev/null
kube rollout status deployment/web --timeout=300s
pass "controllers go on: 30 pods run"

# --- as k3s has it --------------------------------------------------------------------------------------
# kine_and_back: leaves the cluster on the kedge in $work/again
kine_and_back() {
	local kine=$1 begun
	say "to the SQLite file of a kine"
	"$cluster" controllers-stop "$work/cluster"
	objects . >"$work/objects.old"
	mkdir -p "$work/kine/data" "$work/again"
	begun=$(now_ms)
	"$cluster" apiserver-stop "$work/cluster" TERM
	"$kedge" export "$work/kine/data/state.db" --data-dir "$work/new/data"
	"$store" init "$work/kine" kine "$kine" tls "$pki"
	"$store" start "$work/kine"
	move kine
	"$cluster" apiserver-start "$work/cluster"
	say "the apiserver was away for $(($(now_ms) - begun)) ms"
	"$store" stop "$work/new"
	objects . >"$work/objects.new"
	cmp "$work/objects.old" "$work/objects.new" || die "objects differ; diff $work/objects.old $work/objects.new"
	pass "all $(wc -l <"$work/objects.old") objects are the same on a kine, resourceVersions too"
	kube get configmap c2 -o json | jq '.data.text = "changed"' | kube replace -f - >/dev/null
	[ "$(kube get configmap c2 -o jsonpath='{.metadata.resourceVersion}')" -gt 2000000000 ] || die "revisions went back"
	"$cluster" revive "$work/cluster"
	kube scale deployment/web --replicas=33 >/dev/null
	kube rollout status deployment/web --timeout=300s
	pass "controllers go on: 33 pods run"

	say "and from there to kedge"
	"$cluster" controllers-stop "$work/cluster"
	objects . >"$work/objects.old"
	"$cluster" apiserver-stop "$work/cluster" TERM
	"$store" stop "$work/kine"
	"$kedge" import "$work/kine/data/state.db" --data-dir "$work/again/data"
	"$store" init "$work/again" kedge "$kedge" tls "$pki"
	"$store" start "$work/again"
	move again
	"$cluster" apiserver-start "$work/cluster"
	objects . >"$work/objects.new"
	cmp "$work/objects.old" "$work/objects.new" || die "objects differ; diff $work/objects.old $work/objects.new"
	pass "all $(wc -l <"$work/objects.old") objects are the same on kedge again"
	"$cluster" revive "$work/cluster"
}

kine=$("$here/../../bench/build.sh" | sed -n 's/^KINE=//p')
here_now=new
if [ -n "$kine" ]; then
	kine_and_back "$kine"
	here_now=again
else
	say "skipped: kine cannot be built here"
fi

say "and back"
"$cluster" controllers-stop "$work/cluster"
without_revisions='del(.metadata.resourceVersion)'
objects "$without_revisions" >"$work/objects.old"
"$store" init "$work/back" etcd "$ETCD_BIN/etcd" tls "$pki"
"$store" start "$work/back"
endpoint=$(sed -n "s/^STORE_ENDPOINT='\(.*\)'/\1/p" "$work/back/store.env")
begun=$(now_ms)
"$cluster" apiserver-stop "$work/cluster" TERM
"$kedge" export --data-dir "$work/$here_now/data" --endpoints "$endpoint" "${tls[@]}"
move back
"$cluster" apiserver-start "$work/cluster"
say "the apiserver was away for $(($(now_ms) - begun)) ms"
"$store" stop "$work/$here_now"
objects "$without_revisions" >"$work/objects.new"
cmp "$work/objects.old" "$work/objects.new" || die "objects differ; diff $work/objects.old $work/objects.new"
pass "all $(wc -l <"$work/objects.old") objects are the same on the new etcd"
"$cluster" revive "$work/cluster"
kube scale deployment/web --replicas=35 >/dev/null
kube rollout status deployment/web --timeout=300s
pass "controllers go on: 35 pods run"
echo "$passed passed, 0 failed"
