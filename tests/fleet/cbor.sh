#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# cbor.sh : delivery to a site that stores custom resources as CBOR, from a fleet that stores JSON and later CBOR.
# Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
gate=feature-gates=CBORServingAndStorage

site() { at_site berlin -n shop "$@"; }
apply() { printf -- '---\n%s\n' "$1" | fleet -n shop apply -f -; }
give() { eventually apply "$1" >/dev/null || die "cannot apply $1"; }
has() { eventually prints "$3" "$1" -n shop get light door -o "jsonpath=$2"; } # site|fleet TEMPLATE VALUE
report() { eventually site patch light door --subresource status --type merge -p "status: {color: $1}" >/dev/null; }
is_cbor() { # PREFIX at the hub
	"$ETCD_BIN/etcdctl" get "$1/registry/example.com/lights/shop/door" -w json |
		jq -en 'input | .kvs[0].value | startswith("2dn3")'
}
release() {
	give '{apiVersion: example.com/v1, kind: Light, metadata: {name: door, annotations: {text: "<ü&\L\e\b"}},
  spec: {version: '"$1"', numbers: [0.1, 1.5e-7, 1.0e+21, -3]}}'
}
place() { # READY-COLOR
	give "{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: shop}, spec: {
  siteSelector: {matchLabels: {type: shop}}, health: [{group: example.com, ready: [{path: .status.color, values: [$1]}]}]}}"
}

fleet_hub_start
site_invite berlin
site_start berlin
simulated_cluster_start berlin --$gate=true
fleet_serve_start --kube-apiserver-arg $gate=false
fleet_label_site berlin type=shop
give '{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
give '{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: lights.example.com, labels: {kedge.dev/placement: shop}},
  spec: {group: example.com, scope: Namespaced, names: {kind: Light, plural: lights}, versions: [{name: v1, served: true,
   storage: true, subresources: {status: {}},
   schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}'
release 1
place green
report green
check "the site stores CBOR" eventually is_cbor /sites/berlin
check "its status completes the rollout" placement_completes shop
check "the encoding is no local change" prints 0 placement_field shop .sites.modified
uid=$(site get light door -o 'jsonpath={.metadata.uid}') revision=$(placement_field shop .revision)

fleet_serve_stop
fleet_serve_start --kube-apiserver-arg $gate=true
fleet_label_site berlin ring=first
fleet -n shop patch light door --subresource status --type merge -p 'status: {color: none}' >/dev/null
place blue
report blue
check "a Placement in CBOR works" placement_completes shop
check "the fleet's new encoding is no release" prints "$revision" placement_field shop .revision
release 2
check "an update keeps the object and its status" has site '{.spec.version} {.metadata.uid} {.status.color}' "2 $uid blue"

report red
check "the site stores CBOR again" eventually is_cbor /sites/berlin
wire berlin cut >/dev/null
check "a Site keeps its labels" eventually prints 'Away first' \
	fleet get site berlin -o 'jsonpath={.status.state} {.metadata.labels.ring}'
release 3
report yellow
wire berlin up >/dev/null
check "a disconnected site gets the release, and keeps its status" has site '{.spec.version} {.status.color}' '3 yellow'
report blue
check "the next status completes the rollout" placement_completes shop

site patch light door --type merge -p '{"spec": {"version": 9}}' >/dev/null
check "a local change is reported" eventually prints 1 placement_field shop .sites.modified
finish
