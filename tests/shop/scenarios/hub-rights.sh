# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154,SC2016 # run.sh sets root; single quotes are for other shells
# What the security model says that a hub can do at a site: by default, with a gate on Pods, and with --hub-manages.

box=kedge.invalid/box:1
word=only-in-berlin
at_site() { kube till -n shop "$@"; }
at_twin() { twin berlin -n shop "$@"; }

set_up_site() {
	echo 'gates: {secrets: never}' | append till /etc/kedge/rules.yaml &&
		echo 'sync-rules: /etc/kedge/rules.yaml' | append till /etc/kedge/kedge.yaml &&
		echo on-the-node | append till /root/note && on till systemctl restart kedge &&
		site_token add berlin | on till kedge setup k3s - && start_k3s till
}

create_application() {
	at_site create namespace shop && at_site create secret generic local --from-literal WORD=$word &&
		retry 120 at_site get serviceaccount default &&
		at_site run web --image $box --override-type strategic \
			--overrides '{"spec": {"containers": [{"name": "web", "envFrom": [{"secretRef": {"name": "local"}}]}]}}'
}

# report NAME [SPEC [CONTAINER]] : prints a Job whose status has the site's Secret, and the node's file if it is mounted.
report() {
	cat <<-EOT
		{apiVersion: batch/v1, kind: Job, metadata: {name: $1}, spec: {template: {spec: {restartPolicy: Never, ${2:-}
		  containers: [{name: report, image: "$box", envFrom: [{secretRef: {name: local}}], ${3:-}
		    command: [sh, -c, 'echo \$WORD \$(cat /node/note) >/tmp/end'], terminationMessagePath: /tmp/end}]}}}}
	EOT
}
has_reported() { shows "^$2\$" at_twin get pods -l "job-name=$1" -o 'jsonpath={..terminated.message}'; } # NAME TEXT

deliver() {
	fleet create namespace shop && retry 120 fleet label site berlin type=shop &&
		report node 'volumes: [{name: node, hostPath: {path: /root}}],' 'volumeMounts: [{name: node, mountPath: /node}],' |
		fleet -n shop create -f - &&
		fleet create -f - <<<'{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: shop},
  spec: {siteSelector: {matchLabels: {type: shop}}}}'
}

debug() { # NAME SCRIPT
	at_twin debug web --image $box --profile baseline --target web --container "$1" -- sh -c "$2"
}
leave_mark() { debug "$1" "echo $1 >/proc/1/root/tmp/$1"; } # NAME: a file in the application's container
has_mark() { prints "$1" on till kubectl -n shop exec web -c web -- cat "/tmp/$1"; }
lacks_container() { omits "$2" "$1" get pod web -o 'jsonpath={.spec.ephemeralContainers[*].name}'; } # SIDE NAME
is_held() { shows "pods/shop/$1" on till kedge pending list --output json; }

debug_is_held() { # NAME
	await "$1: the Pod is the same on both sides" is_settled
	verify "$1: kubectl debug reports success" leave_mark "$1"
	await "$1: the site holds the ephemeral container" is_held web
	verify "$1: the site writes the Pod" at_site annotate pod web "$1=seen"
	await "$1: the twin loses the container" lacks_container at_twin "$1"
	verify "$1: the site's Pod never had it" lacks_container at_site "$1"
}
# A later status from the kubelet would discard the held change before the test sees it.
is_settled() { prints '0 0' at_twin get pod web -o 'jsonpath={.status.ephemeralContainerStatuses[*].state.terminated.exitCode}'; }

load_gate() {
	on till tee /etc/kedge/rules.yaml <<<'gates: {secrets: never, others-may-not-write: [{kinds: [pods]}]}' &&
		on till systemctl restart kedge
}

limit_hub() {
	on till tee /etc/kedge/rules.yaml <<<'gates: {secrets: never, hub-manages: [shop]}' &&
		on till kedge setup k3s --hub-manages shop
}

public_ports() { on hub ss -Hltn | awk '$4 ~ /:23[789].$/ { sub(/^127.0.0.1:/, "local:", $4); sub(/^[^l].*:/, "", $4); print $4 }' | sort -u | xargs; }

replace_twin_directory() {
	on hub sh -ec 'cp /var/lib/kedge/twins/berlin/admin.conf /root/old.conf; systemctl stop kedge-twin@berlin
		rm -r /var/lib/kedge/twins/berlin; systemctl start kedge-twin@berlin'
}
expiry() { "$@" config view --raw -o 'jsonpath={..client-certificate-data}' | base64 -d | openssl x509 -noout -enddate; }

verify "the hub starts" start_fleet || return
verify "its witness starts" on hub systemctl start kedge-witness
await "only the sync port and the witness listen beyond loopback" \
	prints '2390 2393 local:2379 local:2381 local:2391 local:2394 local:2395' public_ports
verify "the packaged witness requires a token" ends_with 1 token \
	on hub kedge pair create --data-dir /root/pair --address 127.0.0.1:2392 --witness 127.0.0.1:2393
verify "the fleet stores a Secret" fleet create secret generic plain --from-literal WORD=from-the-fleet
verify "it is not encrypted" on hub grep -rq from-the-fleet /var/lib/kedge/data

verify "the shop machine starts" machine till 10.0.0.21 || return
verify "the site is set up" set_up_site || return
verify "the join token has not allowed upgrades" ends_with 1 disabled on till systemctl is-enabled kedge-upgrade.timer
await "its node is ready" node_ready till || return
verify "an application gets a Secret" create_application || return
verify "the twin's unit starts" start_twin berlin 6444 || return
await "the application runs" at_twin wait --for condition=Ready pod/web --timeout 10s || return
verify "the Secret does not replicate" ends_with 1 NotFound at_twin get secret local

verify "the site has a quota" at_site create quota no-jobs --hard count/jobs.batch=0
await "it refuses a local Job" ends_with 1 'exceeded quota' at_site create job local --image $box --dry-run=server
verify "the fleet delivers a Job that mounts the node" deliver
await "a delivered Job passes the quota, and returns root's file and the Secret" has_reported node "$word on-the-node"
verify "the quota is removed" at_site delete quota no-jobs

verify "off: logs are refused" ends_with 1 pod-access at_twin logs web
verify "off: kubectl debug reports success" leave_mark off
await "off: the site holds the ephemeral container" is_held web
verify "off: the site rejects it" on till kedge pending reject pods/shop/web
await "off: the twin loses the container" lacks_container at_twin off
verify "the site allows all access" on till kedge setup k3s --pod-access all --pod-access-namespaces shop || return
verify "all: kubectl debug is accepted" leave_mark all
await "all: its command has written to the application's container" has_mark all
verify "all: a second one is accepted" debug variables 'tr "\0" "\n" </proc/1/environ'
await "all: both have ended" is_settled
verify "the site allows logs" on till kedge setup k3s --pod-access logs --pod-access-namespaces shop || return
await "logs: its output has the application's Secret" shows "WORD=$word" at_twin logs web -c variables
verify "logs: exec is refused" ends_with 1 pod-access at_twin exec web -c web -- true

verify "the site loads a gate on Pods" load_gate || return
debug_is_held gated

verify "the site limits its hub" limit_hub || return
debug_is_held limited
verify "limited: a copy of the Pod is accepted" at_twin debug web --image $box --profile baseline --copy-to copy -- true
await "limited: the site holds the copy" is_held copy
verify "limited: a Pod for the node is accepted" twin berlin debug node/till --image $box --profile sysadmin -- true
await "limited: the site holds the node's debugger" shows pods/default/node-debugger on till kedge pending list --output json
verify "limited: the site has neither" omits 'copy|node-debugger' kube till get pods -A
verify "limited: an ordinary Job is accepted" at_twin create -f - < <(report ordinary)
await "limited: it still reads the Secrets of its namespace" has_reported ordinary $word
verify "the site allows all access" on till kedge setup k3s --pod-access all --pod-access-namespaces shop || return
await "all: the gate does not apply to exec" prints $word at_twin exec web -c web -- sh -c 'echo $WORD'

verify "the twin's kubeconfig does not expire" shows 9999 expiry twin berlin
verify "the fleet's kubeconfig does not expire" shows 9999 expiry fleet
verify "the twin gets a new directory" replace_twin_directory
await "the new kubeconfig has all rights" twin berlin auth can-i '*' '*'
verify "the old kubeconfig is revoked" ends_with 1 'logged in' \
	kube hub --kubeconfig /root/old.conf --certificate-authority /var/lib/kedge/twins/berlin/ca.crt get --raw /api
