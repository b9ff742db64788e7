# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# A cluster on kubeadm's own etcd gets the package, reboots, and migrates as docs/how-to/migrate.md describes.
# It then reboots again, upgrades to the same version, and is reset and started again with its keys.

# shellcheck source=tests/shop/kubeadm.sh
. "$here/kubeadm.sh"

create_cluster() {
	push_kubeadm_images && kubeadm_machine node 10.0.0.1 && on node kubeadm init --kubernetes-version "$KUBE_VERSION" &&
		kube node taint nodes --all node-role.kubernetes.io/control-plane- && deploy_shop node &&
		kube node create configmap before
}
reboot_node() { flush node && cut_power node && boot node; }
web_uid() { kube node get pods --selector app=web --output 'jsonpath={.items[0].metadata.uid}' | grep .; }
migrate() {
	on node timeout 600 bash -ec "$(sed -n '/^## Migrate a kubeadm cluster/,/^##* [^M]\|^## Migrate a k3s/p' \
		"$root/docs/how-to/migrate.md" | sed -n '/```sh/,/```$/p' | grep -v '```')"
}
runs_on_kedge() {
	fails on node pgrep -x etcd && on node test ! -e /etc/kubernetes/manifests/etcd.yaml &&
		has_configmap node before && shows 'etcd-certfile=/var/lib/kedge/tls' on node pgrep -a kube-apiserver
}
renews_every_certificate() {
	on node kubeadm certs renew all &&
		prints_nothing on node find /etc/kubernetes/pki -name '*.crt' ! -name '*ca.crt' -mmin +1
}
reports_stopped_api() {
	on node sh -c 'systemctl stop kubelet && pkill -KILL -x kube-apiserver' &&
		retry 60 ends_with 1 'Kubernetes API' on node kedge doctor && on node systemctl start kubelet &&
		retry 180 has_configmap node before
}
start_again() {
	on node sh -ec 'cd /etc/kubernetes/pki; tar -cf /root/keys.tar ca.* front-proxy-ca.* sa.*; kubeadm reset --force
		tar -xf /root/keys.tar; kubeadm init --config /root/kubeadm.yaml'
}

verify "kubeadm creates a cluster on its own etcd" create_cluster || return
await "the application answers" serves 10.0.0.1:30080 || return
pod=$(web_uid)
verify "the package is installed" install_kedge node || return
verify "the set-up refuses to ignore the etcd" ends_with 1 migrate.md on node kedge setup kubeadm
verify "the machine reboots" reboot_node || return
await "etcd still serves the cluster" has_configmap node before || return

verify "the cluster migrates" migrate || return
await "it runs on kedge" runs_on_kedge || return
verify "the application has kept its Pod" prints "$pod" web_uid
verify "a backup has the cluster" shows 'Verified: .* [1-9][0-9][0-9]+ keys' on node kedge snapshot save backup.db
verify "the machine reboots" reboot_node || return
await "the cluster returns on kedge" runs_on_kedge || return
await "the application answers" serves 10.0.0.1:30080
await "the node is ready" node_ready node

verify "kubeadm upgrades the cluster" on node kubeadm upgrade apply "$KUBE_VERSION" --yes || return
await "it still runs on kedge" runs_on_kedge
verify "kubeadm renews every certificate that is left" renews_every_certificate
await "kedge is healthy" on node kedge status --check

verify "the checks notice a stopped API server" reports_stopped_api

verify "the cluster is reset, and started with its keys" start_again || return
await "it has its objects" runs_on_kedge
await "the application answers" serves 10.0.0.1:30080
