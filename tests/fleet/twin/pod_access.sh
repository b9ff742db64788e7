#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# pod_access.sh : logs, exec, attach, cp and port-forward through a twin, with real API servers and kubectl.
#
# The protocols are also tried through the fleet's address, by a user who has only a token, and so is Helm.
#
# kwok is the kubelet. It runs commands on this machine for any client, so the test has its own network. kwok loses exit
# statuses and the end of standard input, which tests/shop checks. Accepts HUB=etcd. Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
helm_bin=$("$root/tests/fleet/clients/build.sh" helm)/helm || exit $?
# shellcheck source=tests/fleet/twin/own_network.sh
. "$root/tests/fleet/twin/own_network.sh"
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
kubelet_port=10251 # not the default, so that the twin has to read it from the Node
site_url=http://127.0.0.1:2379
blocked='kedge blocks connections'
twin=(timeout 120 kubectl --kubeconfig "$work/berlin.cloud/pki/admin.conf" -n shop)

site() { at_site berlin -n shop "$@"; }
twin() { "${twin[@]}" "$@"; }
log_line() { echo "2026-01-01T00:00:00Z stdout F $1" >>"$work/web.log"; }
shows() { eventually grep -- "$2" "$work/$1/log"; } # NAME PATTERN: of a background command

configure() { # LEVEL
	printf '%s: "%s"\n' data-dir "$work/berlin/data" listen-client-urls $site_url advertise-client-urls $site_url \
		pod-access "$1" pod-access-namespaces shop pod-access-token-dir "$work/account" >"$work/site.yaml"
	[ ! -f "$work/berlin/kedge.pid" ] || kill -HUP "$(cat "$work/berlin/kedge.pid")"
}

start_kubelet() {
	local pki=$work/berlin/pki common='apiVersion: kwok.x-k8s.io/v1alpha1, metadata: {name: all}'
	printf -- "---\n{$common, %s}\n" \
		"kind: ClusterLogs, spec: {logs: [{logsFile: $work/web.log, follow: true}]}" \
		"kind: ClusterAttach, spec: {attaches: [{logsFile: $work/web.log}]}" \
		"kind: ClusterExec, spec: {execs: [{local: {workDir: $work}}]}" \
		"kind: ClusterPortForward, spec: {forwards: [{target: {address: 127.0.0.1, port: 6443}}]}" >"$work/kwok.yaml"
	background kwok "$KWOK_BIN/kwok" --kubeconfig "$pki/admin.conf" --manage-all-nodes --node-ip $address \
		--node-port $kubelet_port --tls-cert-file "$pki/apiserver.crt" --tls-private-key-file "$pki/apiserver.key" \
		--config "$KWOK_BIN/stages.yaml" --config "$work/kwok.yaml"
}

create_objects() {
	local namespace
	site create namespace shop && site create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "till"}}' || return
	for namespace in shop default; do
		site -n $namespace create serviceaccount default &&
			site -n $namespace run web --image web --overrides '{"spec": {"nodeName": "till"}}' || return
	done
	at_site berlin apply -f "$root/deploy/pod-access.yaml" && cp "$work/berlin/pki/ca.crt" "$work/account" &&
		site -n kube-system create token kedge-pod-access >"$work/account/token"
}

# The twin's API server translates WebSocket to SPDY, unless the Node declares that it accepts WebSocket.
use_protocol() { # spdy|translated|websocket
	local features='' is_websocket=true
	[ "$1" != spdy ] || is_websocket=false
	[ "$1" != websocket ] || features='["ExtendWebSocketsToKubelet"]'
	export KUBECTL_REMOTE_COMMAND_WEBSOCKETS=$is_websocket KUBECTL_PORT_FORWARD_WEBSOCKETS=$is_websocket
	site patch node till --subresource status --type merge -p "{\"status\": {\"declaredFeatures\": ${features:-null}}}" &&
		eventually prints "$features" twin get node till -o 'jsonpath={.status.declaredFeatures}'
}

test_levels() {
	check "logs are off by default" ends_with 1 pod-access twin logs web
	configure logs
	check "logs arrive" eventually prints $'first\nsecond' twin logs web
	check "their options apply" prints "$(site logs web --tail 1 --timestamps)" twin logs web --tail 1 --timestamps
	check "exec needs a higher level" ends_with 1 pod-access twin exec web -- true
	configure all
	check "exec is allowed" eventually twin exec web -- true
}

test_boundary() {
	check "other paths of the kubelet are refused" ends_with 1 "$blocked" twin get --raw /api/v1/nodes/till/proxy/metrics
	check "the proxy to a Pod is not a kubelet client" ends_with 1 "$blocked" \
		twin get --raw "/api/v1/namespaces/shop/pods/https:web:$kubelet_port/proxy/containerLogs/shop/web/web"
	check "other ports are refused" ends_with 1 "$blocked" twin get --raw /api/v1/namespaces/shop/pods/web:80/proxy/
	check "a large request is refused" ends_with 1 '16 KiB' twin exec web -- echo "$(printf '%20000s' x)"
}

grant() { # USER RESOURCES
	twin create clusterrole "$1" --verb get,create --resource "$2" && twin create clusterrolebinding "$1" --clusterrole "$1" --user "$1"
}

test_roles() {
	local words
	{ grant nobody pods && grant reader pods,pods/log && grant prober nodes/proxy; } >/dev/null
	check "pods/log allows logs" eventually twin --as reader logs web
	check "logs need that permission" ends_with 1 'resource "pods/log"' twin --as nobody logs web
	for words in "exec web -- true" "attach web" "port-forward web :80"; do
		# shellcheck disable=SC2086 # several words
		check "$words needs its own permission" ends_with 1 'resource "pods/' twin --as reader $words
	done
	check "nodes/proxy reaches a Pod without them" eventually ends_with 0 first \
		twin --as prober get --raw /api/v1/nodes/till/proxy/containerLogs/shop/web/web
}

attach_shows_a_line() { log_line attached && grep attached "$work/attach/log"; }

test_protocol() { # NAME
	local text='a b&c=d+%ü' port
	port=$(free_port)
	check "$1: is selected" use_protocol "$1"
	check "$1: arguments are unchanged" prints "<$text><>" twin exec web -- printf '<%s>' "$text" ''
	check "$1: a file is copied" twin cp web:random "$work/copy.$1"
	check "$1: the copy is equal" cmp "$work/random" "$work/copy.$1"
	check "$1: exec explains a refusal" ends_with 1 pod-access-namespaces twin -n default exec web -- true
	check "$1: port-forward explains it" ends_with 1 pod-access-namespaces twin -n default port-forward web :80
	background forward "${twin[@]}" port-forward web "$port:80"
	background attach "${twin[@]}" attach web
	background "$1" "${twin[@]}" exec web -- sh -c "echo $1 >>runs; echo started; exec tail -f --pid $$ runs"
	check "$1: a port is forwarded" eventually prints ok curl -skm 20 "https://127.0.0.1:$port/livez"
	check "$1: attach prints output" eventually attach_shows_a_line
	check "$1: a command keeps running" shows "$1" started
	end_process "$work/forward/kedge.pid" TERM
	end_process "$work/attach/kedge.pid" TERM
}

test_audit() {
	local name log=$work/berlin.cloud/pki/audit.log
	for name in exec attach portforward log; do
		check "the audit log has $name" jq -es "any(.object == \"pods/shop/web/$name\" and .result == \"done\")" "$log"
	done
	check "RBAC refuses a session" ends_with 1 Forbidden twin --as nobody get --raw /api/v1/namespaces/shop/pods/web/exec
	check "which is recorded" eventually jq -es 'any(.object == "pods/shop/web/exec" and .result != "done")' "$log"
	check "it has no arguments" omits 'printf|started' cat "$log"
}

# It uses the same twin as the service, which keeps running.
test_through_fleet() {
	local protocol name conf=$work/ann.conf
	local twin=(timeout 120 kubectl --kubeconfig "$conf" -n shop) helm=("$helm_bin" --kubeconfig "$conf" -n shop)
	echo secret,ann,ann,team >"$work/tokens"
	fleet_serve_start --twins 2 --control-socket "$work/hub/data/kedge.sock" --kube-apiserver-arg "token-auth-file=$work/tokens"
	check "the team gets its role" fleet create clusterrolebinding team --clusterrole kedge:site-user --group team
	check "and rights at the site" site create clusterrolebinding team --clusterrole cluster-admin --group team
	fleet config view --raw -o json | jq '.users[0].user = {token: "secret"}' >"$work/team.conf"
	"$kedge" fleet kubeconfig berlin --kubeconfig "$work/team.conf" >"$conf"
	"$kedge" fleet kubeconfig berlin --kubeconfig "$work/fleet/pki/admin.conf" >"$work/admin.conf"
	check "logs arrive through the fleet" eventually twin logs web
	background fleet_follow "${twin[@]}" logs -f web
	check "they are followed" shows fleet_follow first
	log_line forwarded
	check "a new line arrives through the fleet" shows fleet_follow forwarded
	for protocol in spdy translated; do
		test_protocol $protocol
		end_process "$work/$protocol/kedge.pid" TERM
		# WebSockets, which come second, have the verb of a read.
		twin=(timeout 120 kubectl --kubeconfig "$work/admin.conf" -n shop --as ann --as-group team)
	done
	check "an administrator reads logs as another user" twin logs web
	for name in exec attach portforward log; do
		check "the fleet's log names who has used $name" eventually jq -es "any(.user == \"kedge-admin\" and .verb == \"get\"
			and .detail == \"fleet, as ann, /api/v1/namespaces/shop/pods/web/$name\")" "$work/fleet/pki/audit.log"
	done
	rm "$work/runs"
	check "Helm installs" "${helm[@]}" install till "$root/tests/fleet/roles/chart" --set workloads=false
	check "Helm upgrades" "${helm[@]}" upgrade till "$root/tests/fleet/roles/chart" --reuse-values --set version=2 --wait
	check "Helm lists the release" ends_with 0 deployed "${helm[@]}" list
	check "the site has it" eventually prints 2 site get configmap till -o 'jsonpath={.data.version}'
	check "the fleet has nothing of it" prints_nothing fleet get configmaps,secrets -n shop -o name
	check "the twin's log names the user" \
		jq -es 'any(.object == "pods/shop/web/exec" and .user == "ann")' "$work/fleet/pki/twins/berlin.log"
	fleet_serve_stop
}

test_broken_link() {
	local protocol
	background follow "${twin[@]}" logs -f web
	check "a log is followed" shows follow first
	log_line later
	check "a new line arrives" shows follow later
	wire berlin cut >/dev/null
	for protocol in "${protocols[@]}"; do
		check "$protocol: the running command fails" exits_with 1 "$protocol"
	done
	check "each command ran once" prints "${protocols[*]}" xargs -a "$work/runs"
	check "the cut log is reported" eventually grep 'before the log was complete' "$work/berlin.cloud/apiserver.log"
	check "a disconnected site is an error" ends_with 1 connected twin logs web
}

minor=$(kube-apiserver --version | cut -d . -f 2)
protocols=(spdy translated)
[ "$minor" -lt 36 ] || protocols+=(websocket)
mkdir "$work/account"
head -c 1000000 /dev/urandom >"$work/random"
log_line first && log_line second
configure off
fleet_hub_start
site_invite berlin
site_start berlin --config-file "$work/site.yaml"
API_PORT=6443 "$root/tests/kube/cluster.sh" apiserver "$work/berlin" $site_url \
	--kubelet-preferred-address-types=InternalIP || die "the site's API server does not start"
start_kubelet
create_objects >/dev/null || die "cannot create the site's objects"
{ at_site berlin wait --for condition=Ready pods --all -A --timeout 90s && eventually site logs web; } >/dev/null || die "kwok does not work"
eventually is_even berlin || die "the site is not in sync"
# Neither a proxy in the environment nor a CA for the real kubelets may get in the way.
HTTPS_PROXY=http://127.0.0.1:3128 NO_PROXY=127.0.0.1 cloud_start berlin --control-socket "$work/hub/data/kedge.sock" \
	--emulated-version "1.$minor" --kube-apiserver-arg "kubelet-certificate-authority=$work/berlin/pki/ca.crt"
test_levels
test_boundary
test_roles
test_through_fleet
for protocol in "${protocols[@]}"; do test_protocol "$protocol"; done
test_audit
test_broken_link
kedge_stop "$work/berlin.cloud"
"$root/tests/kube/cluster.sh" apiserver-stop "$work/berlin" KILL # It would wait for the watches of kwok.
finish
