{{- range list "pre-upgrade" "post-upgrade" "pre-rollback" "pre-delete" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ . }}
  annotations:
    helm.sh/hook: {{ . }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: storage
      containers: [{name: job, image: "none.invalid/storage:{{ $.Values.tag }}"}]
{{- end }}
