#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# remote.sh [CASE...] : fleet commands with a kubeconfig, through real API servers and kubectl.
# The cases are commands, rights, client, load, servers and downgrade. HUB=etcd selects a hub on etcd.
# Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
old=$("$root/tests/upgrade/build.sh") || exit $?
HELM=${HELM:-$("$root/tests/fleet/clients/build.sh" helm)/helm} || exit $?
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm
pki=$work/fleet/pki
api=/apis/commands.kedge.dev/v1alpha1/placements
api_service=v1alpha1.commands.kedge.dev
fleet_port=$(free_port)
second_port=$(free_port)
version=0

add_user() { # NAME GROUP: the kubeconfig has the contexts first and second
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1/O=$2" -CA "$pki/ca.crt" \
		-CAkey "$pki/ca.key" -keyout "$work/$1.key" -out "$work/$1.crt" 2>/dev/null || die "no certificate for $1"
	cat >"$work/$1.conf" <<YAML
current-context: first
contexts: [{name: first, context: {cluster: first, user: me}}, {name: second, context: {cluster: second, user: me}}]
clusters:
- {name: first, cluster: {server: "https://127.0.0.1:$fleet_port", certificate-authority: $pki/ca.crt}}
- {name: second, cluster: {server: "https://127.0.0.1:$second_port", certificate-authority: $pki/ca.crt}}
users: [{name: me, user: {client-certificate: $1.crt, client-key: $1.key}}]
YAML
}

grant() { # GROUP RULE
	fleet create -f - >/dev/null <<<"{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole,
		metadata: {name: $1}, rules: [$2]}" || die "no role for $1"
	fleet create clusterrolebinding "$1" --clusterrole "$1" --group "$1" >/dev/null
}

as() { ETCDCTL_ENDPOINTS=unix://$work/none "$kedge" fleet "${@:2}" --kubeconfig "$work/$1.conf"; } # USER WORDS...
outcome() { { "$@" 2>&1 >&3; echo "status $?"; } | sed 's/^/stderr: /'; } 3>&1
is_same() { diff <(outcome "$kedge" fleet "${@:2}") <(outcome as "$@"); } # USER WORDS...
is_denied() { ends_with 1 'is forbidden' as "$@"; }
has_line() { jq -es "any($2)" "$1"; } # FILE FILTER
api_service_field() { fleet get apiservice $api_service -o "jsonpath={$1}"; }

request() { # USER PATH [FLAGS...]: prints the HTTP status
	curl -s --noproxy '*' --cacert "$pki/ca.crt" --cert "$work/$1.crt" --key "$work/$1.key" -o /dev/null \
		-w '%{http_code}\n' "${@:3}" "https://127.0.0.1:$fleet_port$2"
}

change() { fleet -n shop patch configmap prices -p "{\"data\": {\"tea\": \"$((version += 1))\"}}"; }
release() { change && placement_reaches shop NeedsApproval; }

helm_works() { # CONTEXT
	[ -d "$work/chart" ] || "$HELM" create "$work/chart"
	"$HELM" --kubeconfig "$work/admin.conf" --kube-context "$1" upgrade --install app "$work/chart"
}

second_start() { # PROGRAM
	background second "$1" fleet serve --dir "$work/second-pki" --address "127.0.0.1:$second_port" \
		--service-cluster-ip-range 10.0.0.128/25 --quiet-period 2s
	is_ready second >/dev/null || die "the second server does not start: $(tail -n 5 "$work/second/log")"
}

case_commands() {
	local words revision
	check "a release waits" release
	revision=$(placement_field shop .revision)
	check "--wait times out" ends_with 1 'stopped waiting' as vera status shop --wait --timeout 1s
	check "another revision is refused" is_same ann approve shop --revision 0123456789
	check "--skip-away is refused" is_same ann approve shop --skip-away
	check "--now works" ends_with 0 "Revision $revision ignores" as ann approve shop --now
	check "the stage is approved" prints "Approved stage all for revision $revision." as ann approve shop
	check "--wait succeeds" as vera status shop --wait --timeout 120s
	check "the audit log names the person and the revision" eventually has_line "$pki/audit.log" \
		".user == \"ann\" and .verb == \"fleet approve\" and .object == \"shop\" and (.detail | test(\"$revision\"))"

	check "the site changes a value" at_site rome -n shop patch configmap prices -p '{"data": {"tea": "größer\u0000"}}'
	check "the site is modified" placement_site_reaches shop rome Modified
	check "the change is shown" within 20 is_same vera status shop --site rome
	check "a reset works" ends_with 0 '"site": "rome"' as ann reset shop --site rome --skip-hooks --output json
	check "the site is reset" placement_site_reaches shop rome Ready
	check "the copy is shown" ends_with 0 'gr\u00F6' as admin status shop --site rome --replaced
	check "the audit log names the site" eventually has_line "$pki/audit.log" \
		'.user == "ann" and .object == "shop --site rome --skip-hooks"'
	for words in status 'status shop' 'status shop --output yaml' 'status --output json' 'status shop --site rome --wait' \
		'status shop --site rome --replaced' 'status nothing' $'status \xff%' 'reset shop --site oslo' 'approve shop'; do
		# shellcheck disable=SC2086 # These are several words.
		check "$words is the same as on the hub" within 20 is_same admin $words
	done

	check "the objects change" change
	as vera status shop --output json >"$work/status.json"
	check "the old status is not up to date" holds "(.upToDate | not) or .observedRevision != \"$revision\"" <"$work/status.json"
	check "the release waits" placement_reaches shop NeedsApproval
	wire rome cut >/dev/null
	check "KUBECONFIG does not redirect a command" env KUBECONFIG="$work/vera.conf" "$kedge" fleet approve shop
	check "the hub records that command" eventually has_line "$work/trail" '.verb == "fleet approve" and .result == "done"'
	check "the stage needs the site" within 180 prints NeedsSites placement_field shop '.stages[0].phase'
	check "--skip-away works" ends_with 0 'does not wait' as ann approve shop --skip-away
	wire rome up >/dev/null
	check "the site catches up" placement_site_reaches shop rome Ready
}

case_rights() {
	local apiserver
	check "a viewer cannot approve" is_denied vera approve shop
	check "a viewer cannot reset" is_denied vera reset shop --site rome
	check "a viewer sees no values" is_denied vera status shop --site rome --replaced
	check "an approver has one Placement" is_denied ann approve other
	check "and cannot list the others" is_denied ann status
	check "not even with a field selector" prints 404 request ann "$api?fieldSelector=metadata.name=shop"
	check "a denial is audited" eventually has_line "$pki/audit.log" '.user == "vera" and (.object | endswith("shop/approve"))'
	check "a refusal is no success" prints 409 request ann "$api/shop/reset?site=header" -X POST -H 'X-Remote-User: bob'
	check "a header does not change the name" eventually has_line "$pki/audit.log" '.user == "ann" and .object == "shop --site header"'

	apiserver=$(pgrep -P "$(cat "$work/fleet/kedge.pid")")
	check "the aggregator's certificate is accepted" prints 200 "$root/tests/fleet/egress_request.py" "$apiserver" $api "$pki/client"
	check "another certificate is refused" prints 403 "$root/tests/fleet/egress_request.py" "$apiserver" $api "$work/ann"
	check "so is that of the socket itself" prints 403 "$root/tests/fleet/egress_request.py" "$apiserver" $api "$pki/server"
	check "the API server does not complain about it" prints '' sed -n '/invalid certificate/p' "$work/fleet/log"
	check "a proxy has none" prints 403 "$root/tests/fleet/egress_request.py" "$apiserver" $api
	fleet get apiservice $api_service -o json | jq '{apiVersion, kind, spec} | .spec.group = "commands.other.dev" |
		.metadata.name = "v1alpha1.commands.other.dev"' >"$work/other.json"
	check "another APIService names the Service" fleet create -f "$work/other.json"
	check "it is not served" eventually ends_with 0 ': 404' fleet get -f "$work/other.json" -o 'jsonpath={.status}'
	fleet delete -f "$work/other.json" >/dev/null
	check "discovery is complete" eventually fleet api-resources
	check "the registration is deleted" fleet -n kube-system delete service/kedge-commands apiservice/$api_service --wait=false
	check "it returns" eventually as vera status
	check "it causes no warning" omits 'kedge-commands|commands\.kedge' placement_field shop .warning
}

case_client() {
	check "kubectl is missing" ends_with 1 'cannot run kubectl' env PATH="$work" "$kedge" fleet status --context first
	check "the kubeconfig is missing" ends_with 1 nobody.conf as nobody status
	check "two connections are refused" ends_with 2 --endpoints as vera status --endpoints "$ETCDCTL_ENDPOINTS"
	check "--context uses KUBECONFIG" ends_with 1 '"vera"' env KUBECONFIG="$work/vera.conf" "$kedge" fleet approve shop --context first
	# The plugin continues only when its prompt is visible, and leaves a browser running.
	mkdir "$work/browser"
	cat >"$work/login" <<SCRIPT
#!/bin/sh
printf 'Enter the code: ' >&2
timeout 60 sh -c 'until grep -q "Enter the code: " "$work/prompt"; do sleep 0.1; done' || exit
sleep 120 >&2 &
echo \$! >"$work/browser/kedge.pid"
jq -n --rawfile c "$work/vera.crt" --rawfile k "$work/vera.key" \
	'env.KUBERNETES_EXEC_INFO | fromjson | .status = {clientCertificateData: \$c, clientKeyData: \$k}'
SCRIPT
	chmod +x "$work/login"
	sed 's|client-cert[^}]*|exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./login}|' "$work/vera.conf" >"$work/sso.conf"
	as sso status shop --output json >"$work/status.json" 2>"$work/prompt"
	check "a login plugin can prompt" holds '.name == "shop"' <"$work/status.json"
	check "the command does not wait for its browser" alive "$(cat "$work/browser/kedge.pid")"
}

case_load() {
	local i store=hub pids=()
	[ "${HUB:-}" != etcd ] || store=etcd
	for i in {1..5}; do add_user "viewer$i" viewers; done
	for i in {1..5}; do
		until [ -e "$work/enough" ]; do
			request "viewer$i" "$api/shop/status?site=[1-200]" --parallel --parallel-max 30
		done >"$work/flood.$i" 2>/dev/null &
		pids+=($!)
	done
	check "viewers flood the server" eventually grep -q 429 "$work"/flood.{1..5}
	check "a release waits" release
	check "an approval is accepted at the first attempt" prints 200 request ann $api/shop/approve -X POST
	check "the release is delivered" placement_completes shop
	touch "$work/enough"
	wait "${pids[@]}"
	check "no connection was refused" omits 503 cat "$work"/flood.*

	# While the store is stopped, admitted requests wait, and the others are refused at once.
	pids=()
	kill -STOP "$(cat "$work/$store/kedge.pid")"
	for i in {1..5}; do
		request ann "$api/shop/reset?site=waiting" -X POST >>"$work/waiting" &
		pids+=($!)
	done
	check "a user's fifth command is refused" within 15 grep -q 429 "$work/waiting"
	check "another user waits and gives up" ends_with 28 000 request admin "$api/shop/reset?site=canceled" -X POST --max-time 3
	check "the API server has noticed" eventually has_line "$pki/audit.log" \
		'.user == "admin" and (.object | endswith("/reset")) and (.result | startswith("409") | not)'
	kill -CONT "$(cat "$work/$store/kedge.pid")"
	wait "${pids[@]}"
	check "a later command is executed" ends_with 1 'no such site' as admin reset shop --site later
	check "and recorded" eventually grep -q 'site later' "$pki/audit.log"
	check "the canceled command is not executed" omits 'site canceled' cat "$pki/audit.log"
}

case_servers() {
	local waiter other
	second_start "$kedge"
	check "the second server answers" as vera status shop --context second
	check "a release waits" release
	as ann approve shop >"$work/approval.1" 2>&1 &
	other=$!
	as ann approve shop --context second >"$work/approval.2" 2>&1
	wait $other
	check "one of two approvals counts" prints 1 grep -c Approved <(cat "$work"/approval.*)
	check "the next release waits" release
	as vera status shop --wait --timeout 600s >"$work/waiter" 2>&1 &
	waiter=$!
	check "a viewer waits" eventually test -s "$work/waiter"
	# The viewer loses its role for a moment, as it does at an API server that has just started.
	fleet delete clusterrolebinding viewers >/dev/null
	check "the viewer is refused" eventually is_denied vera status shop
	sleep 3
	fleet create clusterrolebinding viewers --clusterrole viewers --group viewers >/dev/null
	fleet_serve_stop
	check "the remaining server approves" as ann approve shop --context second
	end_process "$work/second/kedge.pid" KILL
	fleet_serve_start
	wait $waiter
	other=$?
	check "--wait outlasts the restart: $(tail -n 1 "$work/waiter")" test $other = 0
}

case_downgrade() {
	local before
	second_start "$old"
	check "commands work beside the last release" eventually as vera status shop
	check "that release answers them too" eventually as vera status shop --context second
	before=$(api_service_field .metadata.resourceVersion)
	check "Helm works at the new server" helm_works first
	check "Helm works at the old server" helm_works second
	check "the commands of the last release work" "$old" fleet status shop
	check "the servers do not overwrite the APIService" prints "$before" api_service_field .metadata.resourceVersion
	end_process "$work/second/kedge.pid" KILL
	fleet_serve_stop KILL
	kedge=$old fleet_serve_start
	check "commands work after the downgrade" eventually as vera status shop
	check "discovery is complete" eventually fleet api-resources
	check "Helm works after the downgrade" helm_works first
}

mkdir "$work/fleet"
"$old" fleet init --dir "$pki" --address "127.0.0.1:$fleet_port" >/dev/null || die "the last release creates no directory"
cp -r "$pki" "$work/second-pki"
add_user vera viewers
add_user ann approvers
add_user admin system:masters
fleet_hub_start --audit-log-path "$work/trail"
fleet_site_start rome
fleet_serve_start
check "the certificates of the last release are sufficient" diff -r -x 'audit.log*' "$pki" "$work/second-pki"
grant viewers '{apiGroups: ["*"], resources: ["*"], verbs: [get, list, watch]}'
grant approvers '{apiGroups: [commands.kedge.dev], resources: [placements, placements/approve, placements/reset],
	resourceNames: [shop], verbs: [list, create]}'
fleet create namespace shop >/dev/null
fleet -n shop create configmap prices >/dev/null
fleet create -f - >/dev/null <<<'{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: shop},
	spec: {siteSelector: {}, stages: [{name: all, approval: Manual}]}}' || die "cannot create the Placement"
[ $# != 0 ] || set -- commands rights client load servers downgrade
for name; do "case_$name"; done
finish
