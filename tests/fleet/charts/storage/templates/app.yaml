apiVersion: apps/v1
kind: DaemonSet
metadata: {name: storage}
spec:
  selector: {matchLabels: {app: storage}}
  template:
    metadata: {labels: {app: storage}}
    spec:
      containers: [{name: app, image: "none.invalid/storage:{{ .Values.tag }}"}]
---
apiVersion: v1
kind: Service
metadata: {name: storage}
spec: {selector: {app: storage}, ports: [{port: 443}]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: storage}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: volumes.storage.example.com}
spec:
  group: storage.example.com
  scope: Namespaced
  names: {kind: Volume, plural: volumes}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
