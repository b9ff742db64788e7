# Two kedge hubs that share an etcd cluster (docs/how-to/hub-on-etcd.md). Create these Secrets first:
#
#   kubectl -n kedge create secret generic kedge-ca --from-file=ca.pem
#   kubectl -n kedge create secret generic kedge-etcd --from-file=ca.crt --from-file=hub.crt --from-file=hub.key
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kedge-hub
  namespace: kedge
spec:
  replicas: 2
  strategy: {rollingUpdate: {maxUnavailable: 1, maxSurge: 0}}
  selector: {matchLabels: {app: kedge-hub}}
  template:
    metadata: {labels: {app: kedge-hub}}
    spec:
      securityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      containers:
      - name: kedge
        image: kedge:0.6.0
        command: [kedge, serve]
        args:
        - --data-dir=/data/kedge
        - --listen-client-urls=http://127.0.0.1:2379
        - --advertise-client-urls=http://127.0.0.1:2379
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --sync-listen=0.0.0.0:2390
        - --sync-ca=/ca/ca.pem
        - --sync-etcd=https://etcd-0.etcd:2379,https://etcd-1.etcd:2379,https://etcd-2.etcd:2379
        - --sync-etcd-cacert=/etcd/ca.crt
        - --sync-etcd-cert=/etcd/hub.crt
        - --sync-etcd-key=/etcd/hub.key
        ports:
        - {name: sites, containerPort: 2390}
        - {name: metrics, containerPort: 2381}
        # A hub is not ready until it has reached its etcd, so an update with wrong settings leaves one hub running.
        readinessProbe: {httpGet: {path: /readyz, port: 2381}}
        livenessProbe: {httpGet: {path: /livez, port: 2381}, initialDelaySeconds: 30}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: ca, mountPath: /ca, readOnly: true}
        - {name: etcd, mountPath: /etcd, readOnly: true}
      volumes:
      - {name: data, emptyDir: {medium: Memory}}
      - {name: ca, secret: {secretName: kedge-ca, defaultMode: 0440}}
      - {name: etcd, secret: {secretName: kedge-etcd, defaultMode: 0440}}
---
apiVersion: v1
kind: Service
metadata:
  name: kedge-hub
  namespace: kedge
spec:
  type: LoadBalancer
  selector: {app: kedge-hub}
  ports:
  - {name: sites, port: 2390}
