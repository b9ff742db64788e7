#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [standard] [teams] [people] [upgrade] [bindings] : the roles and the admission policy at a real fleet API server.
# `people` adds Helm and a site with a real control plane. `upgrade` starts with the data of release 0.5.0, which had
# no roles, and emulates the oldest version of Kubernetes. `bindings` starts with bindings that the last release has
# delivered.
# Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
# shellcheck source=tests/fleet/roles/checks.sh
. "$root/tests/fleet/roles/checks.sh"
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm
# shellcheck disable=SC2034 # checks.sh reads them
admin_conf=$fleet_kubeconfig viewer_conf=$work/viewer deployer_conf=$work/deployer approver_conf=$work/approver
dry=--dry-run=server
foreign='the label kedge.dev/placement'

may() { prints yes fleet auth can-i --as "$@"; } # USER ARGUMENTS...
may_not() { [ "$(fleet auth can-i --as "$@" 2>/dev/null)" = no ]; }
setting() { "$ETCD_BIN/etcdctl" get /sites.fleet/roles --print-value-only; }
own_objects() { fleet get clusterroles,validatingadmissionpolicies,validatingadmissionpolicybindings -l kedge.dev/built-in "$@"; }
last_write() { "$ETCD_BIN/etcdctl" get "/sites.fleet/registry/$1" -w json | jq -en 'input.kvs[0].mod_revision'; }

create_map() { # USER NAMESPACE METADATA
	fleet create --as "$1" -n "$2" "$dry" -f - <<<"apiVersion: v1
kind: ConfigMap
metadata: {generateName: a, $3}"
}

cluster_role() { # NAME LABELS RULES
	fleet apply -f - <<<"apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: $1, labels: {kedge.dev/placement: none, $2}}
rules: $3"
}

# The first start ends before its API server runs, and a Site object is older still.
start_new_hub() {
	[ ! -e "$work/tokens" ] || return 0
	local who
	for who in viewer deployer approver; do echo "token-of-$who,$who,$who"; done >"$work/tokens"
	fleet_hub_start
	"$ETCD_BIN/etcdctl" put /sites.fleet/registry/kedge.dev/sites/planned \
		'{"apiVersion":"kedge.dev/v1alpha1","kind":"Site","metadata":{"name":"planned","uid":"1"}}' >/dev/null
	check "the first start fails" ends_with 1 'has exited' "$kedge" fleet serve --dir "$work/failed" \
		--address "127.0.0.1:$(free_port)" --service-cluster-ip-range 10.0.0.128/25 --kube-apiserver-arg no-such-flag
	check "but has stored that the fleet is new" prints on setting
	fleet_serve_start --kube-apiserver-arg "token-auth-file=$work/tokens"
	for who in viewer deployer approver; do
		fleet config view --flatten -o json | jq ".users[0].user = {token: \"token-of-$who\"}" >"$work/$who"
	done
}

bind_standard_roles() {
	local role
	check "a namespace is created" fleet create namespace shop
	for role in view edit admin; do
		check "$role is bound" hub_only rolebinding $role -n shop --clusterrole $role --user $role
	done
}

test_standard() {
	local role before
	start_new_hub
	bind_standard_roles
	check "view reads" eventually may view -n shop list deployments
	check "edit writes" fleet --as edit -n shop create serviceaccount operator
	check "edit cannot bind" may_not edit -n shop create rolebindings
	check "admin binds" fleet --as admin -n shop create rolebinding more --clusterrole edit --user more "$dry"
	check "a chart aggregates wildcards" cluster_role chart 'rbac.authorization.k8s.io/aggregate-to-view: "true"' \
		'[{apiGroups: ["*", "", example.com], resources: ["*"], verbs: ["*"]}]'
	for role in view edit admin; do
		check "$role gets the chart's resources" eventually has_chart_rule $role
		check "$role obtains no token" is_forbidden fleet --as $role -n shop create token operator
		check "$role cannot impersonate" may_not $role -n shop impersonate serviceaccounts
	done
	check "view reads no Secrets" is_forbidden fleet --as view -n shop get secrets
	local admin=(fleet --as admin -n shop) tokens=(create role tokens --verb create --resource serviceaccounts/token)
	check "admin cannot create a Role for tokens" is_forbidden "${admin[@]}" "${tokens[@]}"
	check "or for impersonation" is_forbidden "${admin[@]}" create role act --verb impersonate --resource serviceaccounts
	check "or bind Kubernetes' own rules" is_forbidden "${admin[@]}" create rolebinding more \
		--clusterrole system:aggregate-to-edit --user admin
	check "a chart has a Role for tokens" fleet -n shop "${tokens[@]}"
	check "admin cannot bind it" is_forbidden "${admin[@]}" create rolebinding more --role tokens --user admin
	check "or empty it first" policy_refuses 'this Role' "${admin[@]}" patch role tokens -p '{"rules":[]}' "$dry"
	check "admin creates an ordinary Role" "${admin[@]}" create role pods --verb get --resource pods
	check "empties it" "${admin[@]}" patch role pods -p '{"rules":null}'
	check "and deletes it" "${admin[@]}" delete role pods
	before=$(last_write validatingadmissionpolicies/kedge-roles)
	check "the chart's role is deleted" fleet delete clusterrole chart
	check "its rules disappear" eventually omits example.com fleet get clusterrole view edit admin -o yaml
	check "the unchanged policy is not written again" prints "$before" last_write validatingadmissionpolicies/kedge-roles
}

has_chart_rule() { # USER
	fleet create -o json -f - <<<"apiVersion: authorization.k8s.io/v1
kind: SubjectAccessReview
spec: {user: $1, resourceAttributes: {namespace: shop, group: example.com, resource: widgets, verb: get}}" |
		holds .status.allowed
}

# The user `wide` is a deployer in all namespaces, so only the policy can refuse these requests.
check_policy() {
	local name hook='annotations: {helm.sh/hook: pre-upgrade}' wide=(fleet --as wide -n ours)
	local release='annotations: {meta.helm.sh/release-namespace: theirs}'
	check "a deployer is bound" hub_only clusterrolebinding wide --clusterrole kedge:deployer --user wide
	for name in ours theirs; do
		check "the Placement $name is created" create_placement_as admin $name '{siteSelector: {matchLabels: {a: b}}}'
	done
	for name in ours our; do check "the deployer creates the namespace $name" eventually "${wide[@]}" create namespace $name; done
	check "a hook is allowed in the namespace of a Placement" eventually create_map wide ours "$hook"
	check "but not in another" policy_refuses 'a Helm hook' create_map wide our "$hook"
	for name in ours none; do check "the label $name is allowed" create_map wide ours "labels: {kedge.dev/placement: $name}"; done
	check "another label is refused" policy_refuses "$foreign" create_map wide our 'labels: {kedge.dev/placement: theirs}'
	check "so is another release" policy_refuses "$foreign" create_map wide our "$release"
	check "also with an empty label" policy_refuses "$foreign" create_map wide our "labels: {kedge.dev/placement: ''}, $release"
	check "a Namespace cannot move" policy_refuses "$foreign" "${wide[@]}" label namespace ours kedge.dev/placement=theirs "$dry"
	check "the administrator labels it" fleet label namespace ours tier=low
	for name in tier- tier=high name=theirs kedge.dev/placement=none; do
		check "the deployer cannot set $name" policy_refuses 'you need' "${wide[@]}" label --overwrite namespace ours $name "$dry"
	done
	check "Helm's label is allowed" "${wide[@]}" label namespace ours name=ours
	check "the deployer creates a workload" "${wide[@]}" create deployment guest --image none.invalid/guest
	check "and scales it" "${wide[@]}" scale deployment guest --replicas 2
	check "but cannot write its status" is_forbidden "${wide[@]}" patch deployment guest --subresource status -p '{}'
	check "the administrator moves it" fleet -n ours label deployment guest kedge.dev/placement=theirs
	check "the deployer cannot change it" policy_refuses "$foreign" "${wide[@]}" annotate deployment guest a=b "$dry"
	check "or take it back" policy_refuses "$foreign" "${wide[@]}" label deployment guest kedge.dev/placement- "$dry"
	check "or delete it" policy_refuses "$foreign" "${wide[@]}" delete --raw '/apis/apps/v1/namespaces/ours/deployments'
	check "or delete kedge's Service" policy_refuses 'this Service' "${wide[@]}" -n kube-system delete service kedge-commands "$dry"
	check "the deployer binds a person" "${wide[@]}" create rolebinding self --clusterrole admin --user wide
	check "but cannot deliver the binding" policy_refuses 'the annotation' \
		"${wide[@]}" annotate rolebinding self kedge.dev/site-access=true "$dry"
	check "the administrator can" fleet -n ours annotate rolebinding self kedge.dev/site-access=true
	check "the deployer still labels it" "${wide[@]}" label rolebinding self version=2
	check "but adds nobody" policy_refuses 'the annotation' "${wide[@]}" set subject rolebinding self --user eve "$dry"
	check "also not with a site field" policy_refuses 'the annotation' \
		"${wide[@]}" annotate rolebinding self 'kedge.dev/site-fields={"/subjects/0/name":"A"}' "$dry"
	check "the administrator adds a person" fleet -n ours set subject rolebinding self --user eve
	for name in first last; do
		check "the deployer removes the $name person" \
			"${wide[@]}" patch rolebinding self --type json -p '[{"op":"remove","path":"/subjects/0"}]'
	done
	check "a role has the verb use" cluster_role use '' \
		'[{apiGroups: [kedge.dev], resources: [placements], resourceNames: [theirs], verbs: [use]}]'
	check "it is bound" hub_only clusterrolebinding use --clusterrole use --user wide
	check "then the deployer adds an object" eventually create_map wide our "$release"
	check "but takes none from another Placement" policy_refuses 'this object would bypass' \
		create_map wide ours 'labels: {kedge.dev/placement: theirs}'
}

test_teams() {
	start_new_hub
	check_policy
}

test_people() {
	helm=${CLIENTS_BIN:-$("$root/tests/fleet/clients/build.sh" helm)}/helm || exit $?
	start_new_hub
	fleet_site_start berlin
	roles_grant --user=viewer --user=deployer --user=approver
	roles_check_jobs berlin
	roles_check_limits berlin
	check "the deployer gets all namespaces" hub_only clusterrolebinding till-all --clusterrole kedge:deployer --user deployer
	check "which takes effect" eventually may deployer -n default create configmaps
	roles_check_common_limits deployer berlin
	check "the stage is removed" fleet patch placement till --type merge -p '{"spec":{"stages":null}}'
	check "the deployer upgrades with a hook, and waits" helm_as deployer --set version=3,job=true --wait --timeout 240s
	check "the site has run the hook" at_site berlin -n till get job migrate
	check "a binding names people" fleet -n till create rolebinding staff --clusterrole view --group staff
	check "the status names it" eventually till_status_holds '(.warning | test("do not get[^.]*till/staff"))'
	check "it gets the annotation" fleet -n till annotate rolebinding staff kedge.dev/site-access=true
	check "the binding is delivered" eventually at_site berlin -n till get rolebinding staff
	check "the grants, roles and policy of the hub are not" omits '/till-|/kedge' at_site berlin get -A -o name \
		rolebindings,clusterrolebindings,clusterroles,validatingadmissionpolicies,validatingadmissionpolicybindings
}

restart() { # PROGRAM FLAGS...
	fleet_serve_stop
	kedge_stop "$work/hub"
	kedge=$1
	fleet_hub_start
	fleet_serve_start --emulated-version "$oldest" "${@:2}"
}

await_round() { # NAME: the loop that updates the roles also creates the Site objects
	site_invite "$1"
	eventually fleet get site "$1"
}

is_separated() { policy_refuses "$foreign" create_map pipeline shop 'labels: {kedge.dev/placement: theirs}'; }

test_upgrade() {
	local new=$kedge old last oldest
	old=$("$root/tests/upgrade/build.sh" 0.5.0) || exit $?
	last=$("$root/tests/upgrade/build.sh") || exit $?
	oldest=1.$(($(kube-apiserver --version | cut -d . -f 2) - 3))
	sites_stop
	rm -rf "${work:?}"/*
	kedge=$old
	fleet_hub_start
	fleet_serve_start --emulated-version "$oldest"
	bind_standard_roles

	restart "$new"
	check "the new release runs" await_round first
	check "an upgrade grants nothing" may_not view -n shop list deployments
	check "and adds no role" omits clusterrole own_objects -o name
	check "a pipeline has a role of its own" cluster_role maps '' '[{apiGroups: [""], resources: [configmaps], verbs: [create]}]'
	check "in one namespace" hub_only rolebinding pipeline -n shop --clusterrole maps --user pipeline
	check "where it writes" eventually create_map pipeline shop ''
	check "the policy keeps it out of other Placements" eventually is_separated
	check "but not the administrator" fleet -n shop label rolebinding pipeline kedge.dev/placement=theirs --overwrite "$dry"

	restart "$new" --roles on --kube-apiserver-arg disable-admission-plugins=ValidatingAdmissionPolicy
	check "a policy without effect is reported" eventually grep 'does not enforce' "$work/fleet/log"
	check "and the roles stay empty" may_not view -n shop list deployments

	restart "$new"
	check "the opt-in lasts without the flag" eventually may view -n shop list deployments
	check_policy

	restart "$last"
	check "after a downgrade, the roles work" create_map edit shop ''
	check "without tokens" may_not edit -n shop create serviceaccounts --subresource token
	check "and with the policy" policy_refuses "$foreign" create_map edit shop 'labels: {kedge.dev/placement: theirs}'
	check "kedge's objects are marked as not delivered" prints_nothing own_objects -o name \
		-l 'kedge.dev/built-in,kedge.dev/placement!=none'

	restart "$new"
	check "the policy's binding is deleted" fleet delete validatingadmissionpolicybinding kedge-roles --wait=false
	check "it returns" eventually fleet get validatingadmissionpolicybinding kedge-roles
	check "and is enforced" eventually policy_refuses "$foreign" create_map edit shop 'labels: {kedge.dev/placement: other}'
	background second "$kedge" fleet serve --dir "$work/second/pki" --address "127.0.0.1:$(free_port)" \
		--service-cluster-ip-range 10.0.0.128/25 --emulated-version "$oldest" --roles off
	check "a second server turns the roles off" is_ready second
	check "kedge's roles disappear" eventually omits clusterrole own_objects -o name
	check "the first server continues" await_round later
	check "the standard roles are empty again" eventually omits verbs: fleet get clusterrole view edit admin -o yaml
	check "the policy stays" is_separated
}

subjects_at() { at_site "$1" -n shop get "$2" -o 'jsonpath={.subjects[*].name}'; } # SITE KIND/NAME
shop_warns() { fleet get placement shop -o json | holds ".status | .phase == \"Complete\" and (.warning | test(\"$1\"))"; }

test_bindings() {
	local new=$kedge oldest revision staff=rolebinding/staff
	oldest=1.$(kube-apiserver --version | cut -d . -f 2)
	kedge=$("$root/tests/upgrade/build.sh") || exit $?
	sites_stop
	rm -rf "${work:?}"/*
	fleet_hub_start
	fleet_serve_start
	fleet_site_start berlin
	check "a namespace is created" fleet create namespace shop
	check "a binding names people" fleet -n shop create rolebinding staff --clusterrole view --user ann --user bob
	check "a Placement is created" create_placement_as admin shop '{siteSelector: {}}'
	check "the last release delivers the binding" eventually prints 'ann bob' subjects_at berlin $staff
	revision=$(fleet get placement shop -o 'jsonpath={.status.revision}')

	restart "$new"
	check "a person is added" fleet -n shop set subject $staff --group guests
	check "and a new binding" fleet -n shop create rolebinding owners --clusterrole admin --user eve
	check "the status names both" eventually shop_warns 'do not get[^.]*shop/owners, rolebindings/shop/staff'
	check "and has the same revision" prints "$revision" fleet get placement shop -o 'jsonpath={.status.revision}'
	fleet_site_start oslo
	check "a new site gets the existing people" eventually prints 'ann bob' subjects_at oslo $staff
	check "one edit removes a person and adds another" fleet -n shop patch $staff --type json \
		-p '[{"op":"replace","path":"/subjects/0/name","value":"eve"}]'
	check "only the removal arrives" eventually prints bob subjects_at berlin $staff
	check "the binding is created again with another role" fleet replace --force -f - \
		<<<"$(fleet -n shop create rolebinding staff --clusterrole admin --user bob --dry-run=client -o yaml)"
	check "its people lose the old role and do not get the new one" eventually prints '' subjects_at berlin $staff
	check "the new binding has not arrived" ends_with 1 NotFound subjects_at berlin rolebinding/owners
	check "both get the annotation" fleet -n shop annotate $staff rolebinding/owners kedge.dev/site-access=true
	check "then the person arrives" eventually prints bob subjects_at oslo $staff
	check "and the new binding" eventually prints eve subjects_at oslo rolebinding/owners
}

[ $# -gt 0 ] || set -- standard teams people upgrade bindings
for part; do
	case $part in
	standard) test_standard ;;
	teams) test_teams ;;
	people) test_people ;;
	upgrade) test_upgrade ;;
	bindings) test_bindings ;;
	*) die "there is no part $part" ;;
	esac
done
finish
