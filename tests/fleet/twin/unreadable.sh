#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# unreadable.sh : a twin and a Placement cannot break the lists of a real API server at the site, which encrypts its
# Secrets and its PodTemplates. HUB=sqlite (the default) or HUB=etcd. HUB_KEDGE is another program for the hub.
# Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"

site() { at_site berlin -n default "$@"; }
twin() { at_cloud berlin -n default "$@"; }
run() { "$kedge" "$@" --data-dir "$work/berlin/data"; }
pending() { run pending list --output json | jq -r '[.pending[].key | sub(".*/"; "")] | sort | join(" ")'; }
apply() { printf -- '---\n%s\n' "$2" | "$1" apply --validate=false -f -; } # SIDE YAML

template() { # NAME
	echo "{apiVersion: v1, kind: PodTemplate, metadata: {name: $1}, template: {spec: {containers: [{name: a, image: a}]}}}"
}

definition() { # STORED VERSION...
	jq -n --arg stored "$1" '{apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition",
		metadata: {name: "prices.example.com"}, spec: {group: "example.com", scope: "Namespaced",
		names: {plural: "prices", kind: "Price"}, versions: [$ARGS.positional[] |
		{name: ., served: true, storage: (. == $stored), schema: {openAPIV3Schema: {type: "object"}}}]}}' --args "${@:2}"
}

prices() { echo "/apis/example.com/$1/namespaces/default/prices"; } # VERSION
list_prices() { site get --raw "$(prices "$1")" | jq -r '[.items[].metadata.name] | join(" ")'; }
create_price() { # SIDE NAME
	jq -n --arg name "$2" '{apiVersion: "example.com/v1", kind: "Price", metadata: {name: $name}}' |
		"$1" create --raw "$(prices v1)" -f -
}
is_rewritten() {
	twin get --raw "$(prices v2)/tea" | twin replace --raw "$(prices v2)/tea" -f - &&
		"$ETCD_BIN/etcdctl" get /sites/berlin/registry/example.com/prices/default/tea | grep '^{"apiVersion":"example.com/v2'
}

test_plain_objects() {
	check "the twin accepts a PodTemplate" apply twin "$(template plain)"
	check "the site holds it" eventually prints plain pending
	run pending approve --all >/dev/null
	check "the site still lists its PodTemplates" prints podtemplate/own site get podtemplates -o name
	twin delete podtemplate plain >/dev/null
	if [ "${HUB:-sqlite}" = sqlite ] && [ -z "${HUB_KEDGE:-}" ]; then
		check "the twin refuses a Secret" ends_with 1 encryption-provider-config twin create secret generic plain
	else
		twin create secret generic plain --from-literal a=b >/dev/null
		check "the site holds a Secret" eventually prints plain pending
		run pending reject --all >/dev/null
	fi
	check "nothing stays pending" eventually prints '' pending
}

test_dropped_version() {
	apply twin "$(definition v1 v1)" >/dev/null
	check "the twin accepts an object" eventually create_price twin tea
	check "the site lists it" eventually prints tea list_prices v1
	run pause >/dev/null
	apply twin "$(definition v2 v1 v2)" >/dev/null
	check "the twin stores it in the new version" eventually is_rewritten
	twin patch crd prices.example.com --subresource status --type merge -p '{"status": {"storedVersions": ["v2"]}}' >/dev/null
	check "the twin drops the old version" apply twin "$(definition v2 v2)"
	check "the site creates an object in the old version" create_price site milk
	run resume >/dev/null
	check "the site holds the migration" eventually prints "prices.example.com tea" pending
	run pending approve --all >/dev/null
	check "the site still lists both objects" prints "milk tea" list_prices v1
	site delete --raw "$(prices v1)/milk" >/dev/null
	check "the migration is applied when that object is gone" eventually prints tea list_prices v2
	check "nothing stays pending" eventually prints '' pending
}

test_delivery() {
	fleet annotate site berlin kedge.dev/unencrypted-secrets=allow >/dev/null
	fleet create namespace shop >/dev/null
	fleet -n shop create secret generic pin --from-literal pin=1234 >/dev/null
	apply fleet '{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: shop}, spec: {siteSelector: {}}}' >/dev/null
	check "an allowed delivery completes" placement_completes shop
	check "the site reads the delivered Secret" at_site berlin -n shop get secret pin
}

provider="{secretbox: {keys: [{name: k, secret: $(head -c 32 /dev/urandom | base64)}]}}"
cat >"$work/encryption.yaml" <<YAML
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- {resources: [secrets], providers: [$provider, {identity: {}}]}
- {resources: [podtemplates], providers: [$provider]}
YAML
kedge=${HUB_KEDGE:-$kedge} fleet_hub_start
kedge=${HUB_KEDGE:-$kedge} site_invite berlin
site_start berlin
simulated_cluster_start berlin --encryption-provider-config="$work/encryption.yaml"
site create secret generic own --from-literal a=b >/dev/null || die "cannot create a Secret"
apply site "$(template own)" >/dev/null || die "cannot create a PodTemplate"
until_true 90 is_even berlin || die "the site does not get in sync"
kedge=${HUB_KEDGE:-$kedge} cloud_start berlin
test_plain_objects
test_dropped_version
end_process "$work/berlin.cloud/kedge.pid" TERM
kedge=${HUB_KEDGE:-$kedge} fleet_serve_start
fleet_label_site berlin type=shop
test_delivery
finish
