# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ConfigMap
metadata: {name: till}
data: {version: "{{ .Values.version }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: till}
stringData: {password: example}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: till}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: till}
rules:
  - {apiGroups: [""], resources: [configmaps, endpoints, pods], verbs: [get, list, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: till}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: till}
subjects: [{kind: ServiceAccount, name: till}]
{{- if .Values.workloads }}
---
apiVersion: v1
kind: Service
metadata: {name: till}
spec: {selector: {app: till}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: till}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}, annotations: {version: "{{ .Values.version }}"}}
    spec:
      serviceAccountName: till
      containers: [{name: app, image: "{{ .Values.image }}"}]
{{- end }}
{{- if .Values.job }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {helm.sh/hook: pre-upgrade}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: app, image: "{{ .Values.image }}"}]
{{- end }}
