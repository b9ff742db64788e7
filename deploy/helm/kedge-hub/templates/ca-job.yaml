{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /*
With etcd, the CAs are in Secrets that are not part of the release, so no upgrade, rollback or uninstallation touches
them. This Job creates those that are missing. It has no permission to change or delete one.
*/}}
{{- define "kedge.hookMetadata" -}}
{{ include "kedge.metadata" (list (first .) "create-cas") }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{- if .Values.etcd.endpoints }}
{{- $name := include "kedge.name" (list . "create-cas") }}
{{- $claim := .Values.persistence.existingClaim | default (printf "data-%s-0" (include "kedge.name" (list . "hub"))) }}
{{- $secrets := list (include "kedge.name" (list . "ca")) }}
{{- range include "kedge.servers" . | fromJsonArray }}
  {{- $secrets = append $secrets (include "kedge.name" (list $ .component)) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "kedge.hookMetadata" (list . 0) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "kedge.hookMetadata" (list . 0) | nindent 2 }}
rules:
- {apiGroups: [""], resources: [secrets], verbs: [create]}
- {apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: {{ toJson $secrets }}}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get], resourceNames: [{{ quote $claim }}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "kedge.hookMetadata" (list . 1) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}]
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "kedge.hookMetadata" (list . 2) | nindent 2 }}
spec:
  backoffLimit: 1
  {{- /* `kubectl apply` ignores hooks, and cannot update a Job that still exists. */}}
  ttlSecondsAfterFinished: 300
  template:
    metadata:
      labels: {{ merge (include "kedge.selector" (list . "create-cas") | fromYaml) .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      {{- include "kedge.podSettings" . | nindent 6 }}
      initContainers:
      {{- include "kedge.copyBusybox" . | nindent 6 }}
      - name: generate
        {{- include "kedge.container" (dict "root" .) | nindent 8 }}
        command: [/tools/sh, -c, {{ .Files.Get "scripts/generate-cas.sh" | quote }}, generate-cas.sh]
        args: {{ toJson $secrets }}
        volumeMounts: [{name: tools, mountPath: /tools, readOnly: true}, {name: tmp, mountPath: /tmp}]
      containers:
      - name: store
        {{- $env := list (dict "name" "HOME" "value" "/tmp") }}
        {{- include "kedge.container" (dict "root" . "image" .Values.toolImages.kubectl "env" $env) | nindent 8 }}
        command: [/tools/sh, -c, {{ .Files.Get "scripts/store-cas.sh" | quote }}, store-cas.sh]
        args: [{{ first $secrets }}, {{ quote $claim }}]
        volumeMounts: [{name: tools, mountPath: /tools, readOnly: true}, {name: tmp, mountPath: /tmp}]
      volumes:
      - {name: tools, emptyDir: {}}
      - {name: tmp, emptyDir: {medium: Memory}}
{{- end }}
