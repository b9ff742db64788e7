# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A Placement keeps private images without a shell on both machines of a pair. The application prefers the second
# machine, so only a holder can bring its images to the first.

TILL=private.kedge.invalid/till

invite() { token=$(on first kedge setup k3s "$@" --output json | jq -ern input.token); }
accept() { on second kedge setup k3s - <<<"$token"; }
apply() { fleet apply --validate=false --namespace shop -f -; }
set_images() { fleet patch placement shop --type merge --patch "{\"spec\": {\"images\": $1}}"; }
site_is() { # STATE [PATTERN]
	on hub kedge fleet status shop --site berlin --output json |
		holds ".upToDate and .state == \"$1\" and (.message | test(\"${2:-}\"))"
}
till_image() { kube first get --namespace shop deployment till --output 'jsonpath={..containers[0].image}'; }
runs() { site_is Ready && prints "$TILL:$1" till_image && serves "$VIRTUAL_IP:30080"; }
held_versions() {
	kube first get --namespace shop pods --selector kedge.dev/image-holder --output json |
		jq -r '[.items[].spec.containers[].image | sub(".*:"; "")] | unique | join(" ")'
}
use_secret() { # NAME
	pull_secret "$1" | apply && apply <<-EOT
		apiVersion: v1
		kind: ServiceAccount
		metadata: {name: till}
		imagePullSecrets: [{name: $1}]
	EOT
}

# The Placement is paused so that a slow kubectl cannot split one release into two revisions.
roll_out() { # VERSION SECRET
	fleet patch placement shop --type merge --patch '{"spec": {"paused": true}}' && use_secret "$2" && apply <<-EOT &&
		apiVersion: apps/v1
		kind: Deployment
		metadata: {name: till}
		spec:
		  selector: {matchLabels: {app: till}}
		  template:
		    metadata: {labels: {app: till}}
		    spec:
		      serviceAccountName: till
		      terminationGracePeriodSeconds: 1
		      affinity:
		        nodeAffinity:
		          preferredDuringSchedulingIgnoredDuringExecution:
		          - {weight: 100, preference: {matchFields: [{key: metadata.name, operator: In, values: [second]}]}}
		      securityContext:
		        runAsNonRoot: true
		        runAsUser: 1000
		        seccompProfile: {type: RuntimeDefault}
		        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "0"}]
		      containers:
		      - name: till
		        image: $TILL:$1
		        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
		        readinessProbe: {httpGet: {port: 80}, periodSeconds: 2, timeoutSeconds: 10}
	EOT
		fleet patch placement shop --type merge --patch '{"spec": {"paused": false}}'
}

create_placement() {
	apply <<-EOT
		apiVersion: v1
		kind: Namespace
		metadata: {name: shop, labels: {pod-security.kubernetes.io/enforce: restricted}}
		---
		apiVersion: v1
		kind: LimitRange
		metadata: {name: small}
		spec: {limits: [{type: Container, min: {memory: 8Mi}, max: {memory: 64Mi}}]}
		---
		apiVersion: v1
		kind: Service
		metadata: {name: till}
		spec: {type: NodePort, selector: {app: till}, ports: [{port: 80, nodePort: 30080}]}
		---
		apiVersion: kedge.dev/v1alpha1
		kind: Placement
		metadata: {name: shop}
		spec: {siteSelector: {}, paused: true, images: {deadline: 20s}}
	EOT
}

verify "the hub starts" start_hub || return
verify "the first machine starts" machine first 10.0.0.1 || return
verify "the second machine starts" machine second 10.0.0.2 || return
verify "the first machine is set up" invite "$(site_token add berlin)" --virtual-ip "$VIRTUAL_IP" || return
verify "the second machine is set up" accept || return
for name in first second; do
	verify "k3s starts on the $name machine" start_k3s $name || return
	await "its Node is ready" node_ready $name || return
done
verify "the fleet API server starts" on hub kedge setup hub --address "$HUB_ADDRESS" || return
await "the Placement is created" create_placement || return

verify "the registry gets version 1" push_image $TILL:1 no-shell || return
verify "version 1 is released" roll_out 1 old || return
await "the shop runs it" runs 1 || return
verify "the idle machine has its image" has_image first $TILL:1

verify "version 2 is released with another pull secret, and without its image" roll_out 2 new || return
await "the status names the node and the image" site_is Blocked "Node (first|second) cannot pull the image $TILL:2" || return
verify "the shop keeps version 1" prints $TILL:1 till_image
verify "the application answers" serves "$VIRTUAL_IP:30080"
verify "the fleet controller restarts" on hub systemctl restart kedge-fleet
verify "the registry gets version 2" push_image $TILL:2 no-shell || return
await "the shop switches by itself" runs 2 || return
await "both versions are held" prints "1 2" held_versions

await "the helper becomes an image without BusyBox" set_images "{\"helper\": \"$TILL:1\"}"
await "the status names the helper" site_is Blocked spec.images.helper
verify "the helper is corrected" set_images '{"helper": null}'
await "the site is ready again" runs 2 || return

verify "the application runs on the second machine" prints second \
	kube first get --namespace shop pods --selector app=till --output 'jsonpath={..spec.nodeName}'
await "the pair is in sync" pair_in_sync first || return
verify "the registry fails" registry down || return
verify "the second machine fails" cut_power second || return
await "the application moves without the registry" serves "$VIRTUAL_IP:30080" || return
verify "version 1 is released again" roll_out 1 old || return
await "the shop rolls back without the registry" runs 1 || return

verify "the registry returns" registry up || return
verify "it gets version 3" push_image $TILL:3 no-shell || return
verify "version 3 is released" roll_out 3 new || return
await "the dead machine does not block it" runs 3 || return
verify "the status names that machine" site_is Ready "Node second is not ready"
verify "spec.images is removed" set_images null
await "the holders are deleted" prints_nothing kube first get --namespace shop daemonsets --output name
await "the status warns about the missing setting" shows spec.images on hub kedge fleet status shop
verify "no holder has caused a sync conflict" prints_nothing \
	on first sh -c 'kedge conflicts list >/tmp/conflicts && ! grep kedge-images /tmp/conflicts'
