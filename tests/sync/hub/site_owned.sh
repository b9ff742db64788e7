#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# site_owned.sh [sqlite|etcd]... : what belongs to a site is safe from its twin, at both kinds of hub. This covers the
# bootstrap data of k3s, credentials, built-in RBAC, Events, encryption keys and node ports.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

bootstrap=/bootstrap/d0ef8ffea6c8 serving=/registry/secrets/kube-system/k3s-serving
defaults='"labels":{"kubernetes.io/bootstrapping":"rbac-defaults"}'

object() { # KIND NAME FIELDS [METADATA]
	printf '{"kind":"%s","apiVersion":"v1","metadata":{"name":"%s","uid":"u-%s"%s},%s}' "$1" "$2" "$2" "${4:+,$4}" "$3"
}
at_site() { ctl "${ports[$machine]}" "$@" >/dev/null; }                   # COMMAND KEY [VALUE]
in_cloud() { ctl "$cloud_port" "$1" "/sites/$name$2" "${@:3}" >/dev/null; } # the same
site_has() { [[ $(raw "${ports[$machine]}" "$1") == *"$2"* ]]; }          # KEY TEXT
cloud_has() { [[ $(raw "$cloud_port" "/sites/$name$1") == *"$2"* ]]; }
site_lacks() { [ "$(ctl "${ports[$machine]}" get "$1" -w json | jq '.count // 0')" = 0 ]; } # KEY
cloud_lacks() { [ "$(ctl "$cloud_port" get "/sites/$name$1" -w json | jq '.count // 0')" = 0 ]; }
hub_never_stored() { # TEXT
	local stored
	stored=$(cat "$work/$hub"/*.db* "$work/etcd/member/wal/"*.wal 2>/dev/null | grep -acF "$1")
	[ "$stored" = 0 ]
}
pending_is() { ask "$machine" "[.pending[].key | sub(\".*/\"; \"\")] | sort | join(\" \") == \"$1\"" pending list; }
run() { "$kedge" "$@" --data-dir "$work/$machine"; }
doctor_says() { [[ $(run doctor 2>&1) == *"$1"* ]]; }
logged() { grep -F "$1" "$work/$machine.log"; }

# When this returns, everything that was written before has arrived.
settle() {
	local key=/registry/configmaps/shop/mark-$((++serial))
	at_site put "$key-up" arrived
	in_cloud put "$key-down" arrived
	if ! until_true 60 cloud_has "$key-up" arrived || ! until_true 60 site_has "$key-down" arrived; then
		die "$hub: $machine does not sync"
	fi
}

k3s_bootstrap() {
	at_site put "$bootstrap" sealed
	check "$hub: the bootstrap data is backed up" cloud_has "$bootstrap" sealed
	in_cloud put "$bootstrap" forged
	in_cloud put /bootstrap/other forged
	check "$hub: the cloud's bootstrap data is pending" pending_is "d0ef8ffea6c8 other"
	run pending approve --all >/dev/null
	check "$hub: the site keeps its bootstrap data" site_has "$bootstrap" sealed
	check "$hub: the cloud cannot add bootstrap data" site_lacks /bootstrap/other
	run pending reject --all >/dev/null
	check "$hub: rejecting the change repairs the backup" cloud_has "$bootstrap" sealed
}

credentials() {
	local key
	for key in k3s-serving n1.node-password.k3s bootstrap-token-abcdef kubeadm-certs other; do
		at_site put "/registry/secrets/kube-system/$key" "$(object Secret "$key" "\"data\":{\"a\":\"data-of-$key\"}")"
	done
	settle
	for key in k3s-serving n1.node-password.k3s bootstrap-token-abcdef kubeadm-certs; do
		check "$hub: $key stays at the site" hub_never_stored "data-of-$key"
	done
	key=/registry/secrets/kube-system/bootstrap-token-cloudy
	in_cloud put "$key" "$(object Secret cloudy '"data":{}')"
	check "$hub: a credential from the cloud is pending" pending_is bootstrap-token-cloudy
	run pending reject --all >/dev/null
	check "$hub: it can be rejected" pending_is ""
	check "$hub: the rejection deletes it in the cloud" cloud_lacks "$key"
	check "$hub: other Secrets are stored at the hub" fails hub_never_stored data-of-other
	check "$hub: the site and the hub have the same rules" omits "different rules" cat "$work/$machine.log"
}

token_secret() { # NAME DATA [METADATA]
	object Secret "$1" "\"data\":{$2},\"type\":\"kubernetes.io/service-account-token\"" "${3:-}"
}

# The site has a token from before it joined.
start_site() { # [FLAG...]
	serve "$name"
	at_site put /registry/secrets/shop-ci/before "$(token_secret before '"namespace":"ci","token":"jwt-before"')"
	stop "$name"
	site_start "$name" "$hub" "$@"
}

service_account_tokens() {
	local key=/registry/secrets/shop-ci/robot
	check "$hub: a token Secret from before the join replicates" cloud_has /registry/secrets/shop-ci/before '"namespace":"ci"'
	in_cloud put "$key" "$(token_secret robot '')"
	check "$hub: a token Secret can be created in the cloud" site_has "$key" robot
	at_site put "$key" "$(token_secret robot '"namespace":"ci","token":"jwt-robot"')"
	check "$hub: the rest of its data reaches the twin" cloud_has "$key" '"namespace":"ci"'
	in_cloud put "$key" "$(token_secret robot '"namespace":"ci"' '"labels":{"a":"edited"}')"
	check "$hub: the cloud can edit it" site_has "$key" edited
	check "$hub: the edit keeps the token" site_has "$key" jwt-robot
	at_site put "$key" "$(token_secret robot '"namespace":"cd","token":"jwt-robot"')"
	check "$hub: the site can edit it" cloud_has "$key" '"namespace":"cd"'
	in_cloud del "$key"
	check "$hub: the cloud can revoke it" site_lacks "$key"
	check "$hub: no token reaches the hub" hub_never_stored jwt-
}

reconciled_objects() {
	local roles=/registry/clusterroles
	at_site put "$roles/system:node" "$(object ClusterRole system:node '"rules":["old"]' "$defaults")"
	at_site put "$roles/view" "$(object ClusterRole view '"rules":["old"]' "$defaults")"
	check "$hub: a built-in role reaches the twin" cloud_has "$roles/view" old
	in_cloud put "$roles/system:node" "$(object ClusterRole system:node '"rules":["old","new"]' "$defaults")"
	in_cloud put "$roles/system:newer" "$(object ClusterRole system:newer '"rules":["new"]' "$defaults")"
	in_cloud del "$roles/view"
	in_cloud put /registry/priorityclasses/system-newer "$(object PriorityClass system-newer '"value":1')"
	in_cloud put "$roles/system:metrics-server" "$(object ClusterRole system:metrics-server '"rules":["addon"]')"
	in_cloud put /registry/events/shop/from-twin "$(object Event from-twin '"count":1')"
	in_cloud put /registry/leases/kube-node-lease/from-twin "$(object Lease from-twin '"spec":{}')"
	settle
	stop "$machine"
	serve "$machine"
	settle
	check "$hub: the twin does not widen a built-in role" omits new raw "${ports[$machine]}" "$roles/system:node"
	check "$hub: the twin does not add a built-in role" site_lacks "$roles/system:newer"
	check "$hub: the twin does not delete a built-in role" site_has "$roles/view" old
	check "$hub: the twin does not add a system PriorityClass" site_lacks /registry/priorityclasses/system-newer
	check "$hub: the role of an add-on is applied" site_has "$roles/system:metrics-server" addon
	check "$hub: the twin's Event is not applied" site_lacks /registry/events/shop/from-twin
	check "$hub: none of these changes is pending" pending_is ""
	run pending approve clusterroles/system:newer >/dev/null
	check "$hub: an ignored change can be approved by its key" site_has "$roles/system:newer" new
}

encryption_keys() {
	local secrets=/registry/secrets/shop data=0123456789abcdef
	at_site put "$secrets/a" "k8s:enc:aescbc:v1:old:$data"
	at_site put "$secrets/b" "k8s:enc:aescbc:v1:old:$data"
	at_site put "$secrets/a" "k8s:enc:aescbc:v1:new:$data"
	settle
	in_cloud put "$secrets/during" "k8s:enc:aescbc:v1:old:$data"
	check "$hub: the old key is accepted during a rotation" site_has "$secrets/during" old
	at_site put "$secrets/b" "k8s:enc:aescbc:v1:new:$data"
	at_site put "$secrets/during" "k8s:enc:aescbc:v1:new:$data"
	check "$hub: the rotation reaches the twin" cloud_has "$secrets/during" new
	in_cloud put "$secrets/retired" "k8s:enc:aescbc:v1:old:$data"
	in_cloud put "$secrets/b" "k8s:enc:aescbc:v1:old:$data"
	in_cloud put "$secrets/early" "k8s:enc:aescbc:v1:next:$data"
	in_cloud put "$secrets/current" "k8s:enc:aescbc:v1:new:$data"
	check "$hub: the current key is accepted" site_has "$secrets/current" new
	check "$hub: keys that the site does not use are held" pending_is "b early retired"
	check "$hub: the site keeps the readable value" site_has "$secrets/b" new
	at_site put "$secrets/a" "k8s:enc:aescbc:v1:next:$data"
	check "$hub: a value is applied when the site uses its key" site_has "$secrets/early" next
	check "$hub: the retired key stays held" pending_is "b retired"
	run pending reject --all >/dev/null
}

service() { object Service "$1" "\"spec\":{\"ports\":[{\"nodePort\":$2}],\"clusterIP\":\"$3\"}"; } # NAME PORT IP

services() {
	local services=/registry/services/specs/shop
	at_site put "$services/till" "$(service till 31080 10.43.0.7)"
	at_site put "$services/headless" "$(service headless 0 None)"
	in_cloud put "$services/same-port" "$(service same-port 31080 10.43.0.8)"
	in_cloud put "$services/same-ip" "$(service same-ip 31081 10.43.0.7)"
	in_cloud put "$services/free" "$(service free 31082 None)"
	check "$hub: a Service with a free port is applied" site_has "$services/free" 31082
	check "$hub: a port or an address that is in use is held" pending_is "same-ip same-port"
	at_site del "$services/till"
	check "$hub: the Services are applied when both are free" pending_is ""
	check "$hub: the site has the held Service" site_has "$services/same-port" 31080
	at_site put "$services/late" "$(service late 31082 10.43.0.9)"
	check "$hub: a port that the site allocates again is reported" logged "node port 31082 is also used by"
}

is_refused() { [[ $(ctl "${ports[$machine]}" --command-timeout 5s get --prefix /bootstrap 2>&1) == *"replaces a site"* ]]; }

replacement() {
	at_site put /registry/events/shop/earlier "$(object Event earlier '"count":1')"
	at_site put /registry/priorityclasses/system-node-critical "$(object PriorityClass critical '"value":1')"
	check "$hub: an Event reaches the twin" cloud_has /registry/events/shop/earlier Event
	settle
	crash "$machine"
	machine=$name-new
	"$kedge" site replace "$name" --data-dir "$work/$hub" >"$work/$machine.token" 2>/dev/null
	until_true 30 site_join "$machine" "$hub" || die "$machine cannot join"
	kill -STOP "$(cat "$work/$hub.pid")"
	serve "$machine"
	check "$hub: k3s cannot start on a replacement that has not synced" is_refused
	kill -CONT "$(cat "$work/$hub.pid")"
	check "$hub: the replacement gets the bootstrap data" site_has "$bootstrap" sealed
	check "$hub: the replacement gets the site's built-in objects" site_has /registry/priorityclasses/system-node-critical value
	check "$hub: the replacement stops refusing" test ! -e "$work/$machine/sync/box._replacing"
	settle
	check "$hub: the earlier machine's Events are not pending" pending_is ""
	at_site put "$bootstrap" resealed
	check "$hub: the replacement updates the backup" cloud_has "$bootstrap" resealed
}

# Without the marker, a site is one that joined with release 0.3.0.
early_site() {
	local password=/registry/secrets/kube-system/n1.node-password.k3s
	name=early-$hub machine=early-$hub
	until_true 30 site_join "$name" "$hub" || die "$name cannot join"
	rm "$work/$name/sync/box._defaults"
	: >"$work/$name.yaml"
	serve "$name" --sync-rules "$work/$name.yaml"
	at_site put "$bootstrap" sealed
	at_site put "$password" first
	at_site put "$serving" first
	check "$hub: an existing site still replicates credentials" cloud_has "$serving" first
	check "$hub: an existing site sends no bootstrap data" cloud_lacks "$bootstrap"
	check "$hub: doctor says how to keep credentials" doctor_says "credentials: keep"
	printf 'gates: {credentials: keep, k3s-bootstrap: backup}\n' >"$work/$name.yaml"
	kill -HUP "$(cat "$work/$name.pid")"
	check "$hub: an existing site can opt in to the backup" cloud_has "$bootstrap" sealed
	at_site put "$serving" second
	settle
	check "$hub: an existing site can keep its credentials" cloud_has "$serving" first
	in_cloud del "$password"
	settle
	check "$hub: deleting an old credential from the twin is not pending" pending_is ""
	check "$hub: the site keeps that credential" site_has "$password" first
	check "$hub: opting in does not change the hash of the rules" omits "different rules" cat "$work/$machine.log"
	stop "$name"
}

# The token is from before the join, so its row has no sync metadata.
sends_tokens_again() {
	local key=/registry/secrets/shop-ci/before
	name=open-$hub machine=open-$hub
	: >"$work/$name.yaml"
	start_site --sync-rules "$work/$name.yaml"
	check "$hub: the Secret replicates without its token" cloud_has "$key" '"namespace":"ci"}'
	printf 'gates: {credentials: sync}\n' >"$work/$name.yaml"
	kill -HUP "$(cat "$work/$name.pid")"
	check "$hub: credentials: sync sends the token" cloud_has "$key" jwt-before
	in_cloud put "$key" "$(raw "$cloud_port" "/sites/$name$key" | sed 's/"ci"/"cd"/')"
	check "$hub: the cloud can edit the Secret" site_has "$key" '"cd"'
	check "$hub: the site still has the token" site_has "$key" jwt-before
	stop "$name"
}

secrets_never() {
	name=closed-$hub machine=closed-$hub
	printf 'gates: {secrets: never}\n' >"$work/$name.yaml"
	site_start "$name" "$hub" --sync-rules "$work/$name.yaml"
	at_site put "$bootstrap" sealed
	settle
	check "$hub: secrets: never keeps the bootstrap data at the site" cloud_lacks "$bootstrap"
	stop "$name"
}

servers_begin
serial=0 patience=${PATIENCE:-40}
[ $# -gt 0 ] || set -- sqlite etcd
for kind; do
	hub=hub-$kind name=site-$kind machine=site-$kind
	if [ "$kind" = etcd ]; then
		etcd_start etcd "$etcd_bin"
		cloud_port=${ports[etcd]}
		hub_start "$hub" --sync-etcd "127.0.0.1:$cloud_port"
	else
		hub_start "$hub"
		cloud_port=${ports[$hub]}
	fi
	start_site
	k3s_bootstrap
	credentials
	service_account_tokens
	reconciled_objects
	encryption_keys
	services
	replacement
	stop "$machine"
	early_site
	sends_tokens_again
	secrets_never
	stop "$hub"
done
finish
