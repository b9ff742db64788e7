# SPDX-License-Identifier: Apache-2.0
container-runtime-endpoint: unix:///run/containerd/containerd.sock
kubelet-arg+: [fail-cgroupv1=false]
