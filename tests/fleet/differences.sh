#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# differences.sh : two sites with real control planes differ in their Kubernetes version, classes, definitions and
# Service ranges. HUB=sqlite (the default) or HUB=etcd.
# Ends with "N passed, N failed"; exit 77 = the test cannot run here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
kube-apiserver --version | grep 'v1\.37\.' >/dev/null ||
	skip "the test uses the differences between Kubernetes 1.34 and 1.37"

berlin() { at_site berlin "$@"; }
rome() { at_site rome "$@"; }
give() { eventually apply "$@" >/dev/null || die "$1 does not accept $2"; } # CLUSTER MANIFEST
apply() { "$1" apply -f - <<<"---"$'\n'"$2"; }
has() { eventually prints "$1" "$2" -n "$3" get "$4" -o "jsonpath={$5}"; } # TEXT CLUSTER NAMESPACE OBJECT PATH

place() { # NAME [FIELDS]
	give fleet "{apiVersion: v1, kind: Namespace, metadata: {name: $1}}"
	give fleet "{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: $1}, spec: {siteSelector: {}, ${2:-}}}"
}

# PLACEMENT TEXT: the controller and the command must agree.
blocks_rome() {
	eventually ends_with 0 "$2" placement_field "$1" '.problems[] | select(.site == "rome" and .state == "Blocked").message' &&
		eventually ends_with 0 "$2" placement_site_field "$1" rome 'select(.state == "Blocked").message'
}

workload() { # KIND NAMESPACE NAME [FIELDS OF THE POD]
	echo "{apiVersion: apps/v1, kind: $1, metadata: {name: $3, namespace: $2}, spec: {selector: {matchLabels: {app: $3}},
  template: {metadata: {labels: {app: $3}}, spec: {containers: [{name: app, image: 'none.invalid/app:1'}], ${4:-}}}}}"
}

claim() { # NAME [FIELDS]
	echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1, namespace: classes},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, ${2:-}}}"
}

default_classes() { # CLUSTER NAME PRIORITY
	give "$1" "{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/disk,
  metadata: {name: $2, annotations: {storageclass.kubernetes.io/is-default-class: 'true'}}}"
	give "$1" "{apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: example.com/proxy},
  metadata: {name: $2, annotations: {ingressclass.kubernetes.io/is-default-class: 'true'}}}"
	give "$1" "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: $2}, globalDefault: true, value: $3}"
}

definition() { # PROPERTIES
	echo "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: pools.example.com},
  spec: {group: example.com, scope: Namespaced, names: {plural: pools, kind: Pool}, versions: [{name: v1, served: true,
  storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {$1}}}}}}]}}"
}

# The scheduler and the controller manager must emulate the version too.
start_older_site() {
	local name
	mkdir "$work/older"
	ln -s "$KUBE_BIN/kubectl" "$work/older/"
	for name in kube-{apiserver,controller-manager,scheduler}; do
		printf '#!/bin/sh\nexec "%s" --emulated-version=1.34 "$@"\n' "$KUBE_BIN/$name" >"$work/older/$name"
		chmod +x "$work/older/$name"
	done
	site_invite rome
	site_start rome
	KUBE_BIN=$work/older NODE_VERSION=v1.34.1 simulated_cluster_start rome --service-cluster-ip-range=10.43.0.0/16
}

test_version() {
	place web
	give fleet "$(workload Deployment web web 'hostnameOverride: till')"
	give fleet "$(workload StatefulSet web plain)"
	place files
	give fleet "$(workload Deployment files files "volumes: [{name: tmp}, {name: data, image: {reference: 'none.invalid/data:1'}}]")"
	place names
	give fleet '{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: names},
  spec: {rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: 1st, port: {number: 80}}}}]}}]}}'
	place kinds
	give fleet '{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding,
  metadata: {name: none, labels: {kedge.dev/placement: kinds}}, spec: {policyName: none}}'
	check "a site that is older than the fleet is blocked" blocks_rome web 1.34
	check "by default, that halts the rollout" placement_reaches web Halted
	fleet_serve_stop
	fleet_serve_start
	check "at its own version, a disabled field blocks it" blocks_rome web spec.template.spec.hostnameOverride
	check "so does a disabled element of a list" blocks_rome files 'spec.template.spec.volumes[1]'
	check "so does a value that only newer versions accept" blocks_rome names 'spec.rules[0]'
	check "so does a newer kind" blocks_rome kinds admissionregistration.k8s.io/v1
	place web 'onIncompatible: Continue'
	check "with Continue, the rollout completes" placement_reaches web Complete
	check "the newer site has the field" has till berlin web deployment/web ..hostnameOverride
	check "the older site has no ReplicaSet" prints '' rome -n web get replicasets -o name
	give fleet "$(workload Deployment web web)"
	check "the defaults of a newer version do not block" placement_site_reaches web rome Ready
	check "the older site has one ReplicaSet" has web rome web replicasets '.items[*].metadata.labels.app'
}

test_blocked_canary() {
	local class='{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: sandbox}, handler: sandbox}'
	give berlin "$class"
	place canary 'onIncompatible: Continue, stages: [{name: first, siteSelector: {matchLabels: {name: rome}}}, {name: rest}]'
	give fleet "$(workload Deployment canary web 'runtimeClassName: sandbox')"
	check "a missing RuntimeClass blocks the canary" blocks_rome canary runtimeClassName
	check "its stage does not pass" placement_reaches canary NeedsSites
	check "the next stage gets nothing" prints '' berlin -n canary get deployments -o name
	give rome "$class"
	check "the class ends the block" placement_reaches canary Complete
}

test_classes() {
	default_classes fleet large 1
	default_classes berlin large 2
	default_classes rome small 3
	place classes 'onIncompatible: Continue'
	give fleet "$(claim plain)"
	give fleet '{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: classes}, spec: {rules: [{host: a.invalid}]}}'
	give fleet "{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: classes}, spec: {containers: [{name: app, image: 'none.invalid/app:1'}]}}"
	check "a claim gets its site's default" has small rome classes pvc/plain .spec.storageClassName
	check "an Ingress gets its site's default" has small rome classes ingress/web .spec.ingressClassName
	check "a Pod gets its site's default" has 3 rome classes pod/web .spec.priority
	check "the other site has another default" has 2 berlin classes pod/web .spec.priority
	give fleet "$(claim named 'storageClassName: large')"
	check "a missing StorageClass blocks" blocks_rome classes spec.storageClassName
	give rome '{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk},
  spec: {storageClassName: large, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /disk}}}'
	check "a volume serves instead of the class" has Bound rome classes pvc/named .status.phase
}

test_definitions() {
	local size='size: {type: integer}' zone='zone: {type: string}'
	give fleet "$(definition "$size, $zone, mode: {type: string, default: auto}")"
	give berlin "$(definition "$size, $zone")"
	place pools 'onIncompatible: Continue'
	give fleet '{apiVersion: example.com/v1, kind: Pool, metadata: {name: lan, namespace: pools}, spec: {size: 1, zone: a}}'
	check "a missing definition blocks" blocks_rome pools pools.example.com
	check "a default of the fleet's definition does not" has a berlin pools pool/lan .spec.zone
	give rome "$(definition "$size")"
	check "a pruned field blocks" blocks_rome pools spec.zone
	give rome "$(definition "$size, $zone")"
	check "a newer definition ends the block" has a rome pools pool/lan .spec.zone
}

test_ranges() {
	place ranges 'onIncompatible: Continue'
	give fleet '{apiVersion: v1, kind: Service, metadata: {name: web, namespace: ranges}, spec: {ports: [{port: 80}]}}'
	check "a cluster IP outside the site's range blocks" blocks_rome ranges 10.43.0.0/16
	check "the other site gets the Service" placement_site_reaches ranges berlin Ready
	give rome '{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: fleet}, spec: {cidrs: [10.0.0.128/25]}}'
	check "another ServiceCIDR ends the block" placement_site_reaches ranges rome Ready
	check "the Site lists both ranges" has 10.0.0.128/25,10.43.0.0/16 fleet default site/rome .status.serviceRanges
}

fleet_hub_start
fleet_serve_start
fleet_site_start berlin
start_older_site
for name in berlin rome; do fleet_label_site "$name" "name=$name"; done
test_version
test_blocked_canary
test_classes
test_definitions
test_ranges
finish
