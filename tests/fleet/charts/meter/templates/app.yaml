apiVersion: apps/v1
kind: Deployment
metadata: {name: meter}
spec:
  selector: {matchLabels: {app: meter}}
  template:
    metadata: {labels: {app: meter}}
    spec:
      containers: [{name: app, image: "none.invalid/meter:{{ .Values.tag }}"}]
---
apiVersion: v1
kind: Service
metadata: {name: meter}
spec: {selector: {app: meter}, ports: [{port: 443}]}
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.meter.example.com}
spec:
  group: meter.example.com
  version: v1
  groupPriorityMinimum: 100
  versionPriority: {{ .Values.tag }}
  insecureSkipTLSVerify: true
  service: {name: meter, namespace: "{{ .Release.Namespace }}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: "meter:election", namespace: kube-system}
rules: [{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "meter:election", namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "meter:election"}
subjects: [{kind: ServiceAccount, name: default, namespace: "{{ .Release.Namespace }}"}]
