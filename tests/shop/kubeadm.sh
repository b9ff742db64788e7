# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# For scenarios with kubeadm: its images, its machines, and an application whose Pod answers on a port of its node.

push_kubeadm_images() {
	local image name
	for image in $("$work/kube/kubeadm" config images list --kubernetes-version "$KUBE_VERSION"); do
		name=${image##*/} name=${name%:*}
		case $name in
		kube-apiserver | kube-controller-manager | kube-scheduler | etcd) push_image "$image" "$name" ;;
		*) push_image "$image" exits ;; # The check before an upgrade runs the image "pause" as a Job.
		esac || return
	done
}

kubeadm_machine() { create "$@" && boot "$1" && on "$1" /opt/kubeadm/install "${2##*.}"; } # NAME ADDRESS
install_kedge() { on "$1" sh -c 'DEBIAN_FRONTEND=noninteractive dpkg --install /root/kedge_*.deb'; }
kube() { on "$1" kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout=20s "${@:2}"; }

deploy_shop() {
	kube "$1" create deployment web --image kedge.invalid/box:1 --dry-run=client --output json |
		jq '.spec.template.spec.containers[0].ports = [{containerPort: 80, hostPort: 30080}]' | kube "$1" create -f -
}
has_configmap() { kube "$1" get configmap "$2"; }
lacks_configmap() { prints_nothing kube "$1" get configmap "$2" --ignore-not-found; }
