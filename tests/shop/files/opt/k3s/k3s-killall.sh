#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Stands in for the script of the same name: stops k3s and all containers, and removes the Pod network.
[ -e /run/is-test-machine ] || exit 2
for unit in /etc/systemd/system/k3s*.service; do systemctl stop "${unit##*/}"; done
ctr --namespace k8s.io tasks list --quiet | xargs -r ctr --namespace k8s.io tasks delete --force
systemctl stop containerd pod-network
awk '$2 ~ "^/(run/containerd|run/netns|var/lib/kubelet)/" { print $2 }' /proc/self/mounts | sort -r | xargs -r umount
for link in cni0 flannel.1; do ip link delete $link; done 2>/dev/null
rm -rf /run/cni-addresses /run/cni-config/* /var/lib/cni
iptables-save | grep -Eiv 'KUBE-|CNI-|flannel' | iptables-restore
