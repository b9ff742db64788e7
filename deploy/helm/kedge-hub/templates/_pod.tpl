{{/* SPDX-License-Identifier: Apache-2.0 */}}

{{/* The fields that all Pods have. */}}
{{- define "kedge.podSettings" -}}
{{- /* kedge reads the variables ETCD_* and KEDGE_*, which Services with such names would set. */ -}}
enableServiceLinks: false
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $_ := set $context "fsGroupChangePolicy" "OnRootMismatch" }}
{{- range include "kedge.servers" . | fromJsonArray }}
  {{- if lt (int .port) 1024 }}
    {{- $_ := set $context "sysctls" (list (dict "name" "net.ipv4.ip_unprivileged_port_start" "value" "0")) }}
  {{- end }}
{{- end }}
securityContext: {{ mergeOverwrite $context (.Values.podSecurityContext | default dict) | toJson }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
{{- range . }}
- name: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{/* (ROOT COMPONENT): the start of the Pod template of a server. */}}
{{- define "kedge.podTemplate" -}}
{{- $root := first . -}}
metadata:
  labels: {{ merge (include "kedge.selector" . | fromYaml) $root.Values.podLabels | toJson }}
  {{- $checksum := include (print $root.Template.BasePath "/config.yaml") $root | sha256sum }}
  annotations: {{ merge (dict "checksum/config" $checksum) $root.Values.podAnnotations | toJson }}
spec:
  automountServiceAccountToken: false
  {{- include "kedge.podSettings" $root | nindent 2 }}
  {{- if $root.Values.etcd.endpoints }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- include "kedge.selector" . | nindent 14 }}
  {{- end }}
{{- end }}

{{/* The fields that all containers have. Takes `root`, and optionally `image`, `resources` and `env`. */}}
{{- define "kedge.container" -}}
image: {{ .image | default (include "kedge.image" .root) | quote }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
resources: {{ .resources | default .root.Values.hub.resources | toJson }}
env:
- {name: PATH, value: "/usr/local/bin:/tools:/scripts:/bin"}
- {name: TMPDIR, value: /tmp}
{{- range .env }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* Neither the image of kedge nor those of Kubernetes have a shell, cp or tar. */}}
{{- define "kedge.copyBusybox" -}}
- name: copy-busybox
  {{- include "kedge.container" (dict "root" . "image" .Values.toolImages.busybox) | nindent 2 }}
  command: [/bin/sh, -ec, "/bin/cp -f /bin/busybox /tools/; /tools/busybox --install -s /tools"]
  volumeMounts: [{name: tools, mountPath: /tools}]
{{- end }}

{{/*
The official binary has a file capability, so it cannot run in a container that drops all capabilities. Its copy can.
The public root certificates are for the OIDC provider.
*/}}
{{- define "kedge.copyApiserver" -}}
- name: copy-kube-apiserver
  {{- include "kedge.container" (dict "root" . "image" .Values.toolImages.kubeApiserver) | nindent 2 }}
  command:
  - /tools/sh
  - -ec
  - |
    cp -f /usr/local/bin/kube-apiserver /tools/
    [ ! -e /etc/ssl/certs/ca-certificates.crt ] || cp -f /etc/ssl/certs/ca-certificates.crt /tools/
  volumeMounts: [{name: tools, mountPath: /tools}]
{{- end }}

{{- define "kedge.mounts" -}}
- {name: tools, mountPath: /tools, readOnly: true}
- {name: scripts, mountPath: /scripts, readOnly: true}
- {name: config, mountPath: /etc/kedge, readOnly: true}
- {name: run, mountPath: /run/kedge}
- {name: tmp, mountPath: /tmp}
{{- if .Values.etcd.tlsSecret }}
- {name: etcd, mountPath: /secrets/etcd, readOnly: true}
{{- end }}
{{- end }}

{{- define "kedge.volumes" -}}
- {name: tools, emptyDir: {}}
- {name: scripts, configMap: {name: {{ include "kedge.name" (list . "scripts") }}, defaultMode: 0555}}
- {name: config, configMap: {name: {{ include "kedge.name" (list . "config") }}}}
- {name: run, emptyDir: {}}
- {name: tmp, emptyDir: {}}
{{- with .Values.etcd.tlsSecret }}
- {name: etcd, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
{{- end }}
{{- end }}
