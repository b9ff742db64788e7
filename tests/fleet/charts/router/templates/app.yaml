apiVersion: apps/v1
kind: Deployment
metadata: {name: router}
spec:
  selector: {matchLabels: {app: router}}
  template:
    metadata: {labels: {app: router}}
    spec:
      containers: [{name: app, image: "none.invalid/router:{{ .Values.tag }}"}]
---
apiVersion: v1
kind: Service
metadata: {name: router}
spec: {type: LoadBalancer, selector: {app: router}, ports: [{port: 443}]}
---
apiVersion: router.example.com/v1
kind: Route
metadata: {name: dashboard}
spec: {path: "/v{{ .Values.tag }}"}
---
apiVersion: router.example.com/v1
kind: Limit
metadata: {name: dashboard}
spec: {requests: 10}
{{- range list "proxy" "dashboard" }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ . }}}
{{- end }}
