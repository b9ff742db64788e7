{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* The hubs and each API server have their own Deployment, and get their CAs from the Secrets of ca-job.yaml. */}}
{{- if .Values.etcd.endpoints }}
{{- range prepend (include "kedge.servers" . | fromJsonArray) (dict "component" "hub") }}
{{- $component := list $ .component }}
{{- $replicas := empty .site | ternary (int $.Values.etcd.replicas) (min 1 $.Values.etcd.replicas) }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "kedge.metadata" $component | nindent 2 }}
spec:
  replicas: {{ $replicas }}
  {{- /* A hub is not ready until it has reached etcd, so an update with wrong settings leaves the old hubs running. */}}
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "kedge.selector" $component | nindent 6 }}
  template:
    {{- include "kedge.podTemplate" $component | nindent 4 }}
      {{- if eq .component "hub" }}
      containers:
      {{- include "kedge.hubContainer" $ | nindent 6 }}
      {{- else }}
      initContainers:
      {{- include "kedge.copyBusybox" $ | nindent 6 }}
      {{- include "kedge.copyApiserver" $ | nindent 6 }}
      - name: copy-ca
        {{- include "kedge.container" (dict "root" $) | nindent 8 }}
        command: [sh, -ec, "umask 077; mkdir -p /data/{{ .dir }}; cp -f /secrets/ca/* /data/{{ .dir }}/"]
        volumeMounts:
        - {name: tools, mountPath: /tools, readOnly: true}
        - {name: data, mountPath: /data}
        - {name: ca, mountPath: /secrets/ca, readOnly: true}
      containers:
      {{- include "kedge.serverContainer" (list $ .) | nindent 6 }}
      {{- end }}
      volumes:
      {{- include "kedge.volumes" $ | nindent 6 }}
      - {name: data, emptyDir: {medium: Memory}}
      {{- $secret := eq .component "hub" | ternary "ca" .component }}
      - {name: ca, secret: {secretName: {{ include "kedge.name" (list $ $secret) }}, defaultMode: 0440}}
      {{- include "kedge.serverVolumes" . | nindent 6 }}
{{- if gt $replicas 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "kedge.metadata" $component | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "kedge.selector" $component | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
