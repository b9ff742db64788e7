{{- define "certgen.metadata" }}
  name: certgen
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- template "certgen.metadata" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- template "certgen.metadata" }}
rules: [{apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], verbs: [update]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- template "certgen.metadata" }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: certgen}
subjects: [{kind: ServiceAccount, name: certgen, namespace: "{{ .Release.Namespace }}"}]
{{- range $name, $time := dict "create" "pre" "patch" "post" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: certgen-{{ $name }}
  annotations:
    helm.sh/hook: {{ $time }}-install,{{ $time }}-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  ttlSecondsAfterFinished: 0
  template:
    spec:
      restartPolicy: OnFailure
      serviceAccountName: certgen
      containers: [{name: job, image: "none.invalid/certgen:1"}]
{{- end }}
