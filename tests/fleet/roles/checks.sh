# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # the variables below are the caller's
#
# Checks that a viewer, a deployer and an approver can do their jobs and nothing else, with only their kubeconfigs.
# Source it after tests/lib/checks.sh. Set $kedge and $helm to the programs, and $admin_conf, $viewer_conf,
# $deployer_conf and $approver_conf to kubeconfigs. Then call roles_grant, roles_check_jobs and roles_check_limits.

# Each of these takes admin, viewer, deployer or approver, and then the program's arguments.
kubectl_as() { local conf=${1}_conf && kubectl --kubeconfig "${!conf}" "${@:2}"; }
kedge_as() { local conf=${1}_conf && "$kedge" fleet "${@:2}" --kubeconfig "${!conf}"; }
helm_as() {
	local conf=${1}_conf
	"$helm" --kubeconfig "${!conf}" upgrade --install till "$root/tests/fleet/roles/chart" -n till --create-namespace "${@:2}"
}

is_forbidden() { ends_with 1 forbidden "$@"; }
policy_refuses() { ends_with 1 "'kedge-roles' denied request: $1" "${@:2}"; } # START-OF-MESSAGE COMMAND...

hub_only() { # ARGUMENTS... of `kubectl create`, as in the manual
	kubectl_as admin create "$@" --dry-run=client -o yaml |
		kubectl_as admin label --local -f - kedge.dev/placement=none -o yaml | kubectl_as admin apply -f -
}

create_placement_as() { # WHO NAME SPEC
	kubectl_as "$1" create -f - <<<"apiVersion: kedge.dev/v1alpha1
kind: Placement
metadata: {name: $2}
spec: $3"
}

roles_grant() { # VIEWER DEPLOYER APPROVER: each is a flag such as --user=NAME
	once "the namespace is created" kubectl_as admin create namespace till
	once "the viewer is bound" hub_only clusterrolebinding till-viewers --clusterrole kedge:viewer "$1" "$2"
	once "the deployer is bound" hub_only rolebinding till-deployers -n till --clusterrole kedge:deployer "$2"
	once "the approver is bound" hub_only clusterrolebinding till-approvers --clusterrole kedge:approver "$3"
	once "the roles have rules" eventually kubectl_as viewer get placements
}

till_status_holds() { kedge_as viewer status till --output json | holds ".upToDate and $1"; }

roles_check_jobs() { # SITE [HELM-FLAGS...]
	local version
	once "the site is labeled" eventually kubectl_as admin label --overwrite site "$1" till=true
	once "the Placement is created" create_placement_as admin till \
		'{siteSelector: {matchLabels: {till: "true"}}, stages: [{name: all, approval: Manual}]}'
	for version in 1 2; do
		once "the deployer releases version $version with Helm" helm_as deployer --set "version=$version" "${@:2}"
		once "the viewer sees that it needs approval" eventually till_status_holds '.phase == "NeedsApproval"'
		once "the viewer cannot approve" is_forbidden kedge_as viewer approve till
		once "the deployer cannot approve" is_forbidden kedge_as deployer approve till
		once "the approver approves" kedge_as approver approve till
		once "the deployer sees the rollout complete" kedge_as deployer status till --wait --timeout 180s
	done
	once "the grants cause no warning" till_status_holds '(.warning | contains("/till-") | not)'
	once "the viewer reads the objects" prints 2 kubectl_as viewer get configmap till -n till -o 'jsonpath={.data.version}'
	once "the viewer reads the sites" kubectl_as viewer get site "$1"
	once "the viewer lists the rollouts" kedge_as viewer status
	once "the viewer examines a site" kedge_as viewer status till --site "$1"
	once "the approver resets a site" kedge_as approver reset till --site "$1"
}

# WHO DESCRIPTION ARGUMENTS...
role_cannot() { once "the $1 cannot $2" is_forbidden kubectl_as "$1" -n till "${@:3}"; }

roles_check_common_limits() { # WHO SITE
	local dry=--dry-run=server
	role_cannot "$1" "change stages" patch placement till --type merge -p '{"spec":{"stages":null}}' $dry
	role_cannot "$1" "write a Placement's status" patch placement till --subresource status --type merge -p '{}' $dry
	role_cannot "$1" "delete a Placement" delete placement till $dry
	once "the $1 cannot create a Placement" is_forbidden create_placement_as "$1" second '{siteSelector: {}}'
	role_cannot "$1" "label a site" label site "$2" ring=first $dry
	role_cannot "$1" "delete a site" delete site "$2" $dry
	role_cannot "$1" "move an object to another Placement" label configmap till kedge.dev/placement=other $dry
	role_cannot "$1" "label the namespace" label namespace till pod-security.kubernetes.io/enforce=privileged $dry
	role_cannot "$1" "annotate the namespace" annotate namespace till sync.kedge.dev/owner=cloud $dry
	role_cannot "$1" "delete the namespace" delete namespace till $dry
	role_cannot "$1" "obtain a token" create token till
	role_cannot "$1" "impersonate" get --raw /version --as system:serviceaccount:till:till
	role_cannot "$1" "bind cluster-admin" create rolebinding more --clusterrole cluster-admin --user someone $dry
	role_cannot "$1" "appoint an approver" create clusterrolebinding more --clusterrole kedge:approver --user someone $dry
	role_cannot "$1" "delete the policy" delete validatingadmissionpolicybinding kedge-roles $dry
	once "the $1 cannot export replaced objects" is_forbidden kedge_as "$1" status till --site "$2" --replaced
}

roles_check_limits() { # SITE
	local who
	for who in viewer deployer approver; do roles_check_common_limits "$who" "$1"; done
	for who in viewer approver; do
		role_cannot "$who" "read Secrets" get secrets
		role_cannot "$who" "change an object" annotate configmap till a=b --dry-run=server
	done
	for who in viewer deployer; do
		once "the $who cannot reset a site" is_forbidden kedge_as "$who" reset till --site "$1"
	done
	role_cannot deployer "write to another namespace" create configmap more -n default --dry-run=server
}
