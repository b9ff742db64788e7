# SPDX-License-Identifier: Apache-2.0
# An application of two parts. For each request, "till" finds "stock" through the cluster's DNS and calls it. The answer
# has the names of both Pods.
apiVersion: v1
kind: ConfigMap
metadata: {name: till}
data:
  index.cgi: |
    #!/bin/sh
    address=$(nslookup -type=a stock.shop.svc.cluster.local | awk '/^Name:/ { getline; print $2 }')
    stock=$(printf 'GET / HTTP/1.0\r\n\r\n' | nc -w 2 "$address" 80 | grep ^stock-) || printf 'Status: 503 No stock\r\n'
    printf 'Content-Type: text/plain\r\n\r\n%s %s\n' "$(hostname)" "$stock"
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: till}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      volumes: [{name: program, configMap: {name: till, defaultMode: 0555}}]
      containers:
      - name: till
        image: kedge.invalid/box:1
        command: [catatonit, --, httpd, -f, -h, /www]
        volumeMounts: [{name: program, mountPath: /www/cgi-bin}]
---
apiVersion: v1
kind: Service
metadata: {name: till}
spec: {type: NodePort, selector: {app: till}, ports: [{port: 80, nodePort: 30080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: stock}
spec:
  selector: {matchLabels: {app: stock}}
  template:
    metadata: {labels: {app: stock}}
    spec:
      imagePullSecrets: [{name: registry}]
      containers: [{name: stock, image: "private.kedge.invalid/stock:1"}]
---
apiVersion: v1
kind: Service
metadata: {name: stock}
spec: {selector: {app: stock}, ports: [{port: 80}]}
