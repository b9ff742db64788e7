{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- $hub := dict "component" "hub" "port" 2390 "service" .Values.hub.service }}
{{- range prepend (include "kedge.servers" . | fromJsonArray) $hub }}
{{- $service := .service | default dict }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kedge.metadata" (list $ .component) | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $field, $value := omit $service "annotations" "port" "nodePort" }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- if $.Values.etcd.endpoints }}
  selector: {{- include "kedge.selector" (list $ .component) | nindent 4 }}
  {{- else }}
  selector: {{- include "kedge.selector" (list $ "hub") | nindent 4 }}
  {{- /* The servers share a Pod, and one that is not ready must not cut off the others. */}}
  publishNotReadyAddresses: true
  {{- end }}
  ports:
  - name: tls
    port: {{ $service.port | default .port }}
    targetPort: {{ .port }}
    {{- with $service.nodePort }}
    nodePort: {{ . }}
    {{- end }}
{{- end }}
