#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [fleet] [argo] [twin] [own] [disk] : single sign-on, the audit log and the credentials for Argo CD, with real API
# servers, a real OpenID provider and kubelogin. It runs the commands of the manual. Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
here=$root/tests/fleet/sso
programs=$("$here/build.sh" kubelogin) || exit $?
# shellcheck source=tests/fleet/twin/own_network.sh
. "$root/tests/fleet/twin/own_network.sh"
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
cd "$work" || exit 1
export PATH=$work/bin:$programs:$PATH KUBECONFIG=$fleet_kubeconfig
issuer=https://127.0.0.1:5556 fleet_port=7443 log=$work/fleet/pki/audit.log

# PAGE text|rest PATTERN: prints the commands that begin with the pattern, or the rest of their blocks.
page() {
	PYTHONPATH=$root/tests/docs/pages python3 -B -c '
import commands, re, sys
path, part, pattern = sys.argv[1:]
found = [getattr(c, part) for c in commands.commands_of(path, open(path).read()) if re.match(pattern, c.text)]
print("\n".join(found) or "false")' "$root/docs/how-to/$1.md" "$2" "$3" |
		sed "s#https://login.example.com#$issuer#; s#hub.example.com:6443#127.0.0.1:$fleet_port#; s#/var/lib/kedge/fleet#fleet/pki#"
}
follow() { timeout 120 bash -eo pipefail -c "$(page "$1" text "$2")"; } # PAGE PATTERN

provider_start() {
	! alive_file provider/kedge.pid || return 0
	background provider provider -issuer $issuer -listen 127.0.0.1:5556 -cert provider.crt -key provider.key \
		ann=support system:apiserver=system:masters
	eventually curl -fs --cacert provider.crt $issuer/healthz >/dev/null || die "the provider does not start"
	ann=$("$here/token.sh" $issuer ann --cacert provider.crt) || die "ann cannot sign in"
}

as() { # TOKEN fleet|twin ARGUMENTS...
	local port=$fleet_port
	[ "$2" = fleet ] || port=7444
	KUBECONFIG=none kubectl --server "https://127.0.0.1:$port" --certificate-authority "$2/pki/ca.crt" --token "$1" -n shop "${@:3}"
}
identity() { as "$@" auth whoami -o 'jsonpath={.status.userInfo.username} {.status.userInfo.groups[0]}'; }
entries() { jq -Rr 'fromjson? | select(.msg == "audit") | "\(.user) \(.verb) \(.object) \(.result) (\(.detail))"' "$1"; }
has_entry() { entries "$1" | grep -xE -- "$2" || { entries "$1" && false; }; }
records() { within 20 has_entry "$@"; } # FILE PATTERN
create_shop() { "$@" apply -f - <<<'{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}' >/dev/null; }
request() { # PATH CURL_FLAGS...: as ann at the fleet
	curl -sS -A kedge --cacert fleet/pki/ca.crt -H "Authorization: Bearer $ann" -H 'Content-Type: application/json' \
		"https://127.0.0.1:$fleet_port/api/v1/namespaces/shop/$1" "${@:2}"
}

check_sign_on() {
	local master
	provider_start
	check "a provider that starts later is used" eventually prints 'oidc:ann@example.com oidc:support' identity "$ann" fleet
	check "signing in grants nothing" ends_with 1 Forbidden as "$ann" fleet get configmaps
	master=$("$here/token.sh" $issuer system:apiserver --cacert provider.crt)
	check "system names get the prefix" prints 'oidc:system:apiserver@example.com oidc:system:masters' identity "$master" fleet
	check "and no rights" ends_with 1 Forbidden as "$master" fleet get secrets
	check "the manual writes a kubeconfig" follow single-sign-on 'kubectl --kubeconfig team.conf config'
	check "without a secret" omits 'key|token:' cat team.conf
	mkdir -p bin && ln -sf "$here/browser.sh" bin/xdg-open
	HOME=$work SSL_CERT_FILE=$work/provider.crt CURL_CA_BUNDLE=$work/provider.crt check "kubelogin signs in with it" \
		prints "$(page single-sign-on rest '.*whoami' | tail -n +2)" follow single-sign-on '.*whoami'
}

check_audit() {
	local who=oidc:ann@example.com
	check "kedge has written its roles" eventually fleet get clusterrole kedge:viewer
	fleet -n shop create role support --verb '*' --resource configmaps >/dev/null
	fleet -n shop create rolebinding support --role support --group oidc:support >/dev/null
	check "a group gets rights" eventually as "$ann" fleet get configmaps
	as "$ann" fleet create configmap prices --from-literal pin=hunter2 >/dev/null
	check "a dry run succeeds" as "$ann" fleet create configmap dry --dry-run=server
	check "so does a review" as "$ann" fleet auth can-i get configmaps
	check "a bad token is refused" ends_with 1 'logged in' as wrong fleet delete --raw /api/v1/namespaces/shop
	check "a change is refused" ends_with 1 Forbidden as "$ann" fleet delete namespace shop
	check "and recorded" records "$log" "$who delete namespaces/shop 403 Forbidden \(fleet\)"
	check "the log ends as in the manual" prints "$(page audit-changes rest jq | tail -n 2)" tail -n 2 <(follow audit-changes jq)
	check "it has nothing but the five changes" prints 5 grep -c . "$log"
	check "an error quotes a value" ends_with 1 hunter2 as "$ann" fleet patch configmap prices -p '{"metadata": {"labels": {"a": "hunter2!"}}}'
	check "the request is recorded" records "$log" "$who patch configmaps/shop/prices 422 Invalid .*"
	request 'configmaps/prices?dryRun=All' -X DELETE -d '{}' -H 'X-Forwarded-For: 192.0.2.99' >/dev/null
	check "a deletion's body overrides its dry run" ends_with 1 NotFound fleet -n shop get configmap prices
	check "so it is recorded" records "$log" "$who delete configmaps/shop/prices done .*"
	check "with the address of the connection" prints 127.0.0.1 jq -r 'select(.verb == "delete" and .result == "done").source' "$log"
	request 'configmaps?fieldManager=dryRun=All' -d '{"metadata": {"name": "real"}}' >/dev/null
	check "another parameter is no dry run" records "$log" "$who create configmaps/shop/real done .*"
	request configmaps -d @- <<<"{\"metadata\": {\"name\": \"odd\\n\\\"$(printf %0200000d 0)\\u0000\"}}" >/dev/null
	check "a huge name with control characters is one entry" eventually prints '422 Invalid' jq -r 'select(.object | contains("/odd")).result' "$log"
	fleet -n shop delete configmap real --as bob --as-group oidc:support >/dev/null
	check "impersonation names both users" records "$log" 'kedge-admin delete configmaps/shop/real done \(fleet, as bob\)'
	as "$ann" fleet create --raw '/apis/commands.kedge.dev/v1alpha1/placements/shop/approve?revision=r1' -f - <<<'{}' 2>/dev/null
	check "an approval is recorded with its revision" records "$log" "$who create placements.commands.kedge.dev/shop/approve 403 .*revision=r1\)"
	check "the log has no value" omits hunter2 cat "$log"
}

test_fleet() {
	end_process provider/kedge.pid TERM
	rm -f "$log"
	fleet_serve_start "${sign_on[@]}"
	check "the administrator works without the provider" create_shop fleet
	check_sign_on
	check_audit
	end_process provider/kedge.pid TERM
	check "the server stays ready when the provider stops" prints ok fleet get --raw /readyz
}

# Argo CD reads these fields in SecretToCluster().
secret() { fleet -n argocd get secrets -l argocd.argoproj.io/secret-type=cluster -o json | jq -r ".items[0].data.$1 | @base64d"; }
argo() { KUBECONFIG=none kubectl "${argo_flags[@]}" "$@"; }

# Its cache lists and watches every namespaced resource that discovery offers.
fills_cache() {
	local path paths
	argo get --raw /version >/dev/null && argo get --raw /openapi/v2 >/dev/null || return
	paths=$(argo api-resources --namespaced --verbs list,watch --no-headers |
		awk '{ print ($(NF-2) == "v1" ? "/api/" : "/apis/") $(NF-2) "/namespaces/shop/" $1 }')
	for path in $paths; do argo get --raw "$path" >/dev/null || return; done
	KUBECONFIG=none xargs -P 8 -I @ kubectl "${argo_flags[@]}" get --raw '@?watch=1&timeoutSeconds=1' <<<"$paths" >/dev/null &&
		grep podtemplates <<<"$paths"
}

test_argo() {
	fleet_serve_start
	create_shop fleet
	page use-argo-cd rest 'apiVersion: v1' >argocd-account.yaml
	# The fleet also stands in for Argo CD's cluster, which only stores the Secret.
	cp "$fleet_kubeconfig" both.conf
	kubectl --kubeconfig both.conf config set-context tools --cluster fleet --user fleet-admin >/dev/null
	fleet create namespace argocd >/dev/null
	KUBECONFIG=both.conf check "the manual creates the Secret" follow use-argo-cd 'kubectl (?!.* delete )|umask|rm '
	secret config | jq -r '.tlsClientConfig.caData | @base64d' >argo.crt
	argo_flags=(--server "$(secret server)" --token "$(secret config | jq -r .bearerToken)" --certificate-authority argo.crt
		--namespace "$(secret namespaces)")
	check "its token lasts 100 years" holds '.bearerToken | split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d | fromjson |
		.exp - .iat == 876000 * 3600' < <(secret config)
	fleet_serve_stop
	fleet_serve_start
	check "after a restart, it can fill Argo CD's cache" fills_cache
	fleet create deployment web --image web:1 --dry-run=client -o yaml >web.yaml
	check "it can apply" eventually argo apply -f web.yaml
	check "also on the server's side" argo apply --server-side --force-conflicts -f <(sed s/web:1/web:2/ web.yaml)
	check "and prune as Argo CD does" argo delete deployment web --cascade=foreground --timeout 60s
	check "the log names it" records "$log" 'system:serviceaccount:kube-system:argocd delete deployments.apps/shop/web done .*'
	check "it cannot read other namespaces" ends_with 1 Forbidden argo -n argocd get secrets
	check "or change Placements" ends_with 1 Forbidden argo delete placement shop
	check "or get tokens" ends_with 1 forbidden argo create token default
	check "the manual revokes the token" follow use-argo-cd 'kubectl .* delete '
	check "which is then refused" eventually ends_with 1 'logged in' argo get --raw /version
}

test_twin() {
	local log=twin/pki/audit.log twin=(kubectl --kubeconfig twin/pki/admin.conf -n shop)
	provider_start
	echo 'gates: {others-may-write: [{namespaces: [shop], kinds: [configmaps]}]}' >gates.yaml
	site_invite berlin
	site_start berlin --sync-rules "$work/gates.yaml"
	control_plane_start berlin || die "the site's control plane does not start"
	create_shop at_site berlin
	until_true 90 is_even berlin || die "the site does not get in sync"
	background twin "$kedge" twin berlin --serve --dir twin/pki --address 127.0.0.1:7444 "${sign_on[@]}"
	check "the twin gets ready" is_ready twin
	check "it reaches the provider despite its egress block" eventually prints 'oidc:ann@example.com oidc:support' identity "$ann" twin
	check "signing in grants nothing" ends_with 1 Forbidden as "$ann" twin get pods
	KUBECONFIG=berlin/pki/admin.conf check "the site creates a binding" follow single-sign-on 'kubectl -n shop create'
	check "which applies in the twin" eventually as "$ann" twin get pods
	check "nothing has been recorded yet" prints_nothing cat $log
	"${twin[@]}" create rolebinding held --clusterrole edit --group oidc:support >/dev/null
	check "a binding from the twin is held" eventually ends_with 0 shop/held "$kedge" pending list --data-dir berlin/data
	check "but applies in the twin" eventually as "$ann" twin create configmap note
	check "the person's change reaches the site" eventually at_site berlin -n shop get configmap note
	check "without the binding" ends_with 1 NotFound at_site berlin -n shop get rolebinding held
	check "and is recorded" records $log 'oidc:ann@example.com create configmaps/shop/note done \(twin berlin\)'
	end_process twin/kedge.pid TERM
	"$root/tests/kube/cluster.sh" stop "$work/berlin"
	printf '%s: %s\n' data-dir "$work/hub/data" listen-client-urls "$ETCDCTL_ENDPOINTS" advertise-client-urls "$ETCDCTL_ENDPOINTS" >hub.yaml
	check "one command prints only its own output" prints configmap/once \
		"$kedge" twin berlin --config-file hub.yaml -- kubectl -n shop create configmap once -o name
	check "the hub's trail has its change" records hub-audit.log 'uid 0.* create configmaps/shop/once done \(twin berlin\)'
}

test_own() {
	local arg=--kube-apiserver-arg
	provider_start
	rm -f "$log"
	echo '{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}' >policy.json
	fleet_serve_start "${sign_on[@]}" $arg={oidc-{issuer-url=$issuer,client-id=kedge,ca-file=provider.crt,groups-claim=groups},audit-{policy-file=policy.json,log-path=own.log}}
	check "the user's OIDC flags keep their names" eventually prints "$issuer#ann support" identity "$ann" fleet
	check "the user's audit log is written" eventually grep -q '#ann' own.log
	check "instead of kedge's" test ! -e "$log"
	fleet_serve_stop
	jq -Rs --arg url $issuer '{apiVersion: "apiserver.config.k8s.io/v1", kind: "AuthenticationConfiguration",
		anonymous: {enabled: false}, jwt: [{
		issuer: {url: $url, audiences: ["kedge"], certificateAuthority: .},
		claimMappings: {username: {claim: "sub", prefix: "own:"}}}]}' provider.crt >authentication.json
	fleet_serve_start "${sign_on[@]}" $arg authentication-config=authentication.json
	check "so does the user's configuration file" eventually prints 'own:ann system:authenticated' identity "$ann" fleet
}

serve_after() { # SCRIPT FLAGS...: the script prepares the server's own mount namespace
	background fleet unshare -m sh -c "$1"'; exec "$@"' sh "$kedge" fleet serve --dir fleet/pki --address 127.0.0.1:$fleet_port \
		--service-cluster-ip-range 10.0.0.128/25 "${@:2}"
	is_ready fleet
}

# Each refused request adds more than 1 KiB to the log.
flood() {
	curl -s --cacert fleet/pki/ca.crt --cert fleet/pki/admin.crt --key fleet/pki/admin.key -X DELETE \
		"https://127.0.0.1:$fleet_port/api/v1/namespaces/default/configmaps/$(printf %01000d 0)[1-$1]" >/dev/null
}

test_disk() {
	local disk
	mkdir -p fleet small
	"$kedge" fleet init --dir fleet/pki --address 127.0.0.1:$fleet_port >/dev/null
	check "the server starts in a read-only directory" serve_after 'mount --bind -o ro fleet/pki fleet/pki'
	fleet create configmap printed >/dev/null
	check "and prints its entries" records fleet/log 'kedge-admin create configmaps/default/printed done .*'
	fleet_serve_stop
	check "the server starts on a full disk" serve_after 'mount -t tmpfs -o size=8m none small && fallocate -l 8M small/filler' \
		--audit-log-path small/audit.log --audit-log-maxsize 1 --audit-log-maxbackup 1
	disk=/proc/$(cat fleet/kedge.pid)/cwd/small
	flood 500
	check "it accepts changes" fleet create configmap lost
	check "and warns once" eventually prints 1 grep -c 'cannot write the audit log.*No space left' fleet/log
	rm "$disk/filler"
	fleet create configmap kept >/dev/null
	check "the log resumes" records "$disk/audit.log" 'kedge-admin create configmaps/default/kept done .*'
	check "and counts the dropped entries" prints 502 jq -s 'select(.[0].lines) | map(.lines // 1) | add' "$disk/audit.log"
	flood 3000
	fleet create configmap last >/dev/null
	check "it has the newest of many entries" records "$disk/audit.log" '.*/last done .*'
	check "in two files" prints $'audit.log\naudit.log.1' ls "$disk"
	check "of bounded size" prints_nothing find "$disk/" -size +1024k
}

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=provider -addext subjectAltName=IP:127.0.0.1 -keyout provider.key \
	-out provider.crt 2>/dev/null
read -ra sign_on < <(page single-sign-on text SSO_FLAGS= | cut -d = -f 2-)
sign_on+=(--oidc-ca-file provider.crt)
fleet_hub_start --audit-log-path "$work/hub-audit.log"
[ $# != 0 ] || set -- fleet argo twin own disk
for name in "$@"; do
	"test_$name"
	fleet_serve_stop
done
finish
