{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* The paths are those of the package, so kedge's commands need no flags. The datastore has no network port. */}}
{{- /* An address without a host listens on IPv4 and IPv6. */}}
{{- define "kedge.config" -}}
data-dir: /var/lib/kedge/data
listen-client-urls: unix:///run/kedge/kedge.sock
advertise-client-urls: unix:///run/kedge/kedge.sock
listen-metrics-urls: http://:2381
listen-admin-urls: http://127.0.0.1:2391
sync-listen: ":2390"
{{- with .Values.hub.advertise }}
sync-advertise: {{ join "," . | quote }}
{{- end }}
{{- if .Values.hub.rules }}
sync-rules: /etc/kedge/rules.yaml
{{- end }}
{{- with .Values.etcd.endpoints }}
sync-etcd: {{ join "," . | quote }}
sync-ca: /secrets/ca/ca.pem
{{- end }}
{{- if .Values.etcd.tlsSecret }}
sync-etcd-cacert: /secrets/etcd/ca.crt
sync-etcd-cert: /secrets/etcd/tls.crt
sync-etcd-key: /secrets/etcd/tls.key
{{- end }}
{{- if eq .Values.audit.destination "stdout" }}
audit-log-path: "-"
{{- else }}
audit-log-path: /var/lib/kedge/audit.log
audit-log-maxsize: {{ int .Values.audit.maxSize }}
audit-log-maxbackup: {{ int .Values.audit.maxBackups }}
{{- end }}
{{- end }}

{{- $config := include "kedge.config" . | fromYaml }}
{{- range $option, $value := .Values.hub.config }}
  {{- if or (hasKey $config $option) (has $option (list "sync-etcd" "sync-ca" "listen-client-http-urls")) }}
    {{- fail (printf "hub.config cannot set %s, which the chart manages" $option) }}
  {{- end }}
  {{- $_ := set $config $option $value }}
{{- end }}
{{- if not (hasKey $config "sync-events") }}
  {{- $_ := set $config "sync-events" true }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "kedge.metadata" (list . "config") | nindent 2 }}
data:
  kedge.yaml: | {{- toYaml $config | nindent 4 }}
  {{- with .Values.hub.rules }}
  rules.yaml: {{ quote . }}
  {{- end }}
  {{- with .Values.oidc.ca }}
  oidc-ca.crt: {{ trimPrefix "\ufeff" . | quote }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "kedge.metadata" (list . "scripts") | nindent 2 }}
{{- $scripts := empty .Values.etcd.endpoints | ternary "{supervise,prepare-volume,with-snapshots,backup,restore}" "supervise" }}
data: {{- (.Files.Glob (printf "scripts/%s.sh" $scripts)).AsConfig | nindent 2 }}
