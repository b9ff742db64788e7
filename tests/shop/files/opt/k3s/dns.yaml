# SPDX-License-Identifier: Apache-2.0
# There is no image of CoreDNS, but kedge infers the range of cluster IPs from its Service.
apiVersion: v1
kind: Service
metadata: {name: kube-dns, namespace: kube-system}
spec: {clusterIP: 10.43.0.10, ports: [{port: 53}]}
