apiVersion: apps/v1
kind: Deployment
metadata: {name: webhook}
spec:
  selector: {matchLabels: {app: webhook}}
  template:
    metadata: {labels: {app: webhook}}
    spec:
      containers: [{name: app, image: "none.invalid/webhook:{{ .Values.tag }}"}]
---
apiVersion: v1
kind: Service
metadata: {name: webhook}
spec: {selector: {app: webhook}, ports: [{port: 443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: webhook}
webhooks:
  - name: ingresses.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    timeoutSeconds: {{ .Values.tag }}
    rules: [{apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses], operations: [CREATE]}]
    clientConfig:
      service: {name: webhook, namespace: "{{ .Release.Namespace }}"}
