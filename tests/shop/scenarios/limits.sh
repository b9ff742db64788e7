# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The tutorial's shop limits its hub: what arrives and what is held, a change of the list as in
# docs/how-to/limit-the-hub.md, an upgrade from the hub, and a replacement of the site.

# shellcheck source=tests/shop/scenarios/tutorial.sh
. "$here/scenarios/tutorial.sh" || return
# shellcheck source=tests/shop/upgrades/lib.sh
. "$here/upgrades/lib.sh"
LEVEL='pod-security.kubernetes.io/enforce'
PRIVILEGED='{restartPolicy: Never, containers: [{name: box, image: "nginx:1.27", securityContext: {privileged: true}}]}'

pending() { on "${1:-$(leader)}" kedge pending list --output json | jq -rn '[input.pending[].key] | sort | join(" ")'; }
is_baseline() { shows "^$2 .*Active" kube "$1" get namespaces --selector $LEVEL=baseline; } # MACHINE NAMESPACE
manages() { prints "$1" fleet get site berlin --output 'jsonpath={.status.hubManages}'; }
set_up_both() { on second kedge setup k3s "$@" && retry 120 both_in_sync && on first kedge setup k3s "$@" && retry 120 both_in_sync; }
object() { echo "{apiVersion: $1, kind: $2, metadata: {name: probe, namespace: $3}, $4}"; } # VERSION KIND NAMESPACE FIELDS
deliver() { object "$@" | fleet create --validate=false -f -; }
create_chart() { object helm.cattle.io/v1 HelmChart shop 'spec: {chart: app}' | twin berlin create --validate=false -f -; }

hub_may_not_decide() { # COUNT
	on hub kedge pending list --site berlin --output json |
		holds ".[\"held-at-sites\"] | debug | (map(.count) | add) == $1 and all(.key and .[\"hub-may-decide\"] == false)"
}

held_changes() {
	verify "the hub delivers a privileged Job" deliver batch/v1 Job shop "spec: {template: {spec: $PRIVILEGED}}"
	await "admission refuses its Pod" shows 'violates PodSecurity' kube first --namespace shop get events || return
	verify "the hub delivers a privileged Pod" deliver v1 Pod shop "spec: $PRIVILEGED"
	verify "it delivers a RoleBinding" fleet --namespace shop create rolebinding probe --clusterrole admin --serviceaccount shop:default
	verify "it labels the Namespace" fleet label namespace shop $LEVEL=privileged
	verify "the twin starts" start_twin berlin 6444 && await "it gets a HelmChart" create_chart
	verify "a namespace is deleted in the twin" twin berlin delete namespace payments --wait=false
	local held='helm.cattle.io/helmcharts/shop/probe namespaces/payments namespaces/shop pods/shop/probe rolebindings/shop/probe'
	await "the site holds exactly these" prints "$held" pending || return
	await "the hub cannot approve them" hub_may_not_decide 5
	verify "the level stays" is_baseline first shop
	verify "the site has no such Pod" omits probe kube first --namespace shop get pods
	verify "the twin stops" on hub systemctl stop kedge-twin@berlin
	verify "the site rejects the changes" on "$(leader)" kedge pending reject --all
}

shorter_list() {
	verify "the second namespace gets data" kube first --namespace payments create configmap ledger
	verify "it leaves the list, and another one is added" set_up_both --hub-manages shop,stock || return
	await "k3s applies the new manifests" is_baseline first stock
	await "the hub shows the new list" manages shop,stock
	await "somebody removes a label at the site" kube second label namespace stock $LEVEL-
	verify "doctor names that namespace" shows 'namespace stock, which allows' on second kedge doctor
	verify "k3s restarts, and applies all manifests again" on first systemctl restart k3s
	await "that restores the label" is_baseline first stock
}

allow_upgrades() {
	local name
	start_repository && set_deadline 600 || return
	for name in first second; do
		on $name ln -sf /bin/true /opt/upgrades/checkpoint &&
			append $name /root/release.gpg <"$work/www/repository/release.gpg" || return
	done
	set_up_both --upgrades "$REPOSITORY" --upgrade-key release.gpg
}
upgrade() {
	verify "the site consents to upgrades" allow_upgrades && verify "a release is published" publish good &&
		verify "a Placement names it" create_placement || return
	PATIENCE_S=$UPGRADE_S await "the rollout is complete" hub_shows Complete Ready || return
	for name in first second; do verify "$name runs the release" runs_release $name "$(newest_release)"; done
}

replace_site() { on spare kedge setup k3s - --k3s-token-file k3s-token --hub-manages shop "$@" <"$work/token"; }
replacement() {
	verify "a spare machine starts" machine spare 10.0.0.3 first || return
	on first cat /var/lib/rancher/k3s/server/token | append spare /root/k3s-token
	verify "the shop loses both machines" cut_power first second || return
	site_token replace berlin >"$work/token"
	verify "the replacement needs consent" fails replace_site
	verify "with consent, it succeeds" replace_site --trust-twin && verify "k3s starts" start_k3s spare || return
	await "the application answers" serves 10.0.0.3:30080
	verify "the namespace that left the list has its data" kube spare --namespace payments get configmap ledger
	verify "nothing is pending" prints '' pending spare
	verify "the hub delivers a Role" fleet --namespace shop create role probe --verb get --resource secrets
	await "the new machine holds it" prints roles/shop/probe pending spare
}

await "the Site object shows the limit" manages shop
verify "an image holder runs on both machines" shows '^kedge-images-[^ ]* +2 +2 +2' kube first --namespace shop get daemonsets
verify "the tutorial has left nothing pending" prints '' pending
verify "the hub needs no rule file" omits 'different rules' on hub journalctl --unit kedge
run_page how-to/limit-the-hub.md || return
await "the new namespace has its level" is_baseline first payments || return
verify "the site accepts decisions of the hub" set_up_both --approve-from-hub || return
held_changes && shorter_list && upgrade && replacement
