#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# twin-apiserver.sh NAME PORT : starts a kube-apiserver on PORT for the twin of site NAME. Run it on a hub whose
# control plane was created by kubeadm. The API server is a static pod with the hub's certificates, so the hub's
# admin.conf works once you change its port. To stop it, run `rm /etc/kubernetes/manifests/twin-NAME.yaml`.
set -eu
name=$1 port=$2
manifests=${MANIFESTS:-/etc/kubernetes/manifests}
[ -f "$manifests/kube-apiserver.yaml" ] || {
	echo "cannot find $manifests/kube-apiserver.yaml. Run this script on a control plane node of the hub" >&2
	exit 1
}
# The site's webhooks cannot be reached from here.
without=ValidatingAdmissionWebhook,MutatingAdmissionWebhook
sed -e "s/\([:= ]\)6443$/\1$port/" \
	-e "s/^  name: kube-apiserver$/  name: twin-$name/" \
	-e "s/component: kube-apiserver$/component: twin-$name/" \
	-e "s|^    - --etcd-servers=.*|&\n    - --etcd-prefix=/sites/$name/registry\n    - --disable-admission-plugins=$without\n    - --endpoint-reconciler-type=none|" \
	"$manifests/kube-apiserver.yaml" >"$manifests/.twin-$name"
mv "$manifests/.twin-$name" "$manifests/twin-$name.yaml"
