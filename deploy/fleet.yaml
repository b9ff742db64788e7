# The fleet's API server, beside the hubs of hub.yaml. It keeps its state in their etcd, and mounts kube-apiserver as an
# image volume, which needs Kubernetes 1.35. Replace the address here and below, then create the certificates.
# fleet/admin.conf is your kubeconfig. The key of the CA stays with you:
#
#   kedge fleet init --dir fleet --address fleet.example.com:6443
#   mv fleet/ca.key fleet-ca.key
#   kubectl -n kedge create secret generic kedge-fleet --from-file=fleet
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kedge-fleet
  namespace: kedge
spec:
  replicas: 1
  selector: {matchLabels: {app: kedge-fleet}}
  template:
    metadata: {labels: {app: kedge-fleet}}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      containers:
      - name: kedge
        image: kedge:0.6.0
        command: [kedge, fleet, serve]
        args:
        - --dir=/fleet
        - --address=fleet.example.com:6443
        - --service-cluster-ip-range=10.96.0.128/25
        - --listen-metrics-urls=http://0.0.0.0:2395
        - --kube-apiserver=/kubernetes/usr/local/bin/kube-apiserver
        - --endpoints=https://etcd-0.etcd:2379,https://etcd-1.etcd:2379,https://etcd-2.etcd:2379
        - --cacert=/etcd/ca.crt
        - --cert=/etcd/hub.crt
        - --key=/etcd/hub.key
        ports:
        - {name: https, containerPort: 6443}
        - {name: metrics, containerPort: 2395}
        readinessProbe: {tcpSocket: {port: 6443}}
        volumeMounts:
        - {name: fleet, mountPath: /fleet, readOnly: true}
        - {name: etcd, mountPath: /etcd, readOnly: true}
        - {name: kubernetes, mountPath: /kubernetes, readOnly: true}
      volumes:
      - {name: fleet, secret: {secretName: kedge-fleet, defaultMode: 0440}}
      - {name: etcd, secret: {secretName: kedge-etcd, defaultMode: 0440}}
      - {name: kubernetes, image: {reference: "registry.k8s.io/kube-apiserver:v1.37.2"}}
---
apiVersion: v1
kind: Service
metadata:
  name: kedge-fleet
  namespace: kedge
spec:
  type: LoadBalancer
  selector: {app: kedge-fleet}
  ports:
  - {name: https, port: 6443}
