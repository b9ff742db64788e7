# SPDX-License-Identifier: Apache-2.0
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "none.invalid/web:{{ .Values.version }}"}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: "none.invalid/migrate:{{ .Values.version }}"}]
{{- if gt (int .Values.version) 1 }}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  labels: {version: "{{ .Values.version }}"}
spec:
  type: NodePort
  selector: {app: web}
  ports: [{name: "v{{ .Values.version }}", port: 80}]
{{- end }}
{{- if .Values.random }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: random}
data: {value: "{{ randAlphaNum 16 }}"}
{{- end }}
