# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# A single machine boots without an address. Later, a private image must start without its registry after its pull
# Secret was created again.

DHCP=1 PULL=1
IMAGE=private.kedge.invalid/till:1

answers() { serves 10.0.0.1:30080; }
deploy() {
	pull_secret registry | kube solo create -f - &&
		kube solo patch serviceaccount default --patch 'imagePullSecrets: [{name: registry}]' && deploy_web solo till 1 30080
}
replace_secret() { # VERB LOGIN
	REGISTRY_LOGIN=$2 pull_secret registry >"$work/secret.json" || return
	[ "$1" = apply ] || kube solo delete secret registry || return
	kube solo "$1" -f - <"$work/secret.json" && sleep 3 && kube solo delete pods --selector app=till --grace-period 1
}
pod_is_ready() { kube solo wait --for=condition=Ready pods --selector app=till --timeout=5s; }
boot_without_address() (has_address() { :; } && boot "$1")
has_no_address() { prints_nothing on solo ip -4 address show dev eth0; }

verify "the machine is installed" machine solo 10.0.0.1 || return
verify "kedge is set up" on solo kedge setup k3s || return
verify "k3s is installed, but not started" add_airgap_archive solo && on solo INSTALL_K3S_SKIP_START=true install-k3s
verify "the machine shuts down" shut_down solo || return
verify "the DHCP server stops" end_process "$work/dhcp.pid" TERM
verify "the machine boots" boot_without_address solo || return
await "k3s tries to start" shows 'no default route' on solo journalctl --unit k3s
verify "the machine has no address" has_no_address
verify "the DHCP server starts" start_dhcp
await "k3s starts by itself" node_ready solo || return

verify "the registry has a private image" push_image $IMAGE no-shell || return
await "the default account exists" kube solo get serviceaccount default
verify "the application is created" deploy && await "it answers" answers || return
await "the machine has no problem" on solo kedge status --check
verify "the registry stops" registry down
verify "the Secret is created again with the same password" replace_secret create "$REGISTRY_LOGIN"
await "a new Pod starts" pod_is_ready
verify "the Secret gets another password in place" replace_secret apply shop:second
await "a new Pod starts" pod_is_ready
verify "the Secret is created again with another password" replace_secret create shop:third
await "the kubelet refuses its own copy of the image" shows 'ErrImagePull|ImagePullBackOff' kube solo get pods
PATIENCE_S=480 await "the status names the workload" ends_with 1 'has no ready Pod' on solo kedge status --check
sed -n '/^```yaml$/,/^```$/{/KubeletConfiguration\|kubelet.config\|CredentialsVerification/p}' "$root/docs/how-to/maintain-k3s.md" |
	append solo /var/lib/rancher/k3s/agent/etc/kubelet.conf.d/10-images.conf
verify "k3s restarts with the manual's setting" on solo systemctl restart k3s
await "the application answers" answers
await "the problem ends" on solo kedge status --check
