# A kind cluster that uses kedge as its datastore. kedge runs under systemd inside the node.
# `make kind` uses this file. With the release files, run `kind create cluster --config common/kind/cluster.yaml` in
# build/dist/VERSION instead; on arm64, replace amd64 with arm64 in the first hostPath.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- role: control-plane
  extraMounts:
  - {readOnly: true, hostPath: amd64/kedge, containerPath: /usr/bin/kedge}
  - {readOnly: true, hostPath: common/kedge.yaml, containerPath: /etc/kedge/kedge.yaml}
  - {readOnly: true, hostPath: common/systemd/kedge.service, containerPath: /etc/systemd/system/kedge.service}
  - {readOnly: true, hostPath: common/kind/kedge.conf, containerPath: /etc/systemd/system/kedge.service.d/kind.conf}
  - {readOnly: true, hostPath: common/kind/kubelet.conf, containerPath: /etc/systemd/system/kubelet.service.d/kedge.conf}
kubeadmConfigPatches:
- |
  kind: ClusterConfiguration
  etcd:
    external:
      endpoints: ["https://127.0.0.1:2379"]
      caFile: /var/lib/kedge/tls/ca.crt
      certFile: /var/lib/kedge/tls/client.crt
      keyFile: /var/lib/kedge/tls/client.key
