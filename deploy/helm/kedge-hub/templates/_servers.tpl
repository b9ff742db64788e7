{{/* SPDX-License-Identifier: Apache-2.0 */}}

{{- define "kedge.hubContainer" -}}
- name: hub
  {{- include "kedge.container" (dict "root" . "env" .Values.extraEnv) | nindent 2 }}
  {{- /* With --reuse-values, Helm does not add the defaults of a newer chart. */}}
  {{- $snapshots := dig "snapshots" 7 .Values.hub | int }}
  command:
  {{- if and $snapshots (not .Values.etcd.endpoints) }}
  - with-snapshots.sh
  - {{ quote $snapshots }}
  {{- end }}
  - kedge
  - serve
  - --config-file=/etc/kedge/kedge.yaml
  ports:
  - {name: sites, containerPort: 2390}
  - {name: metrics, containerPort: 2381}
  startupProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 900}
  livenessProbe: {httpGet: {path: /livez, port: metrics}, timeoutSeconds: 10, failureThreshold: 6}
  readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
  volumeMounts:
  {{- include "kedge.mounts" . | nindent 2 }}
  - {name: data, mountPath: /var/lib/kedge}
  {{- if .Values.etcd.endpoints }}
  - {name: ca, mountPath: /secrets/ca, readOnly: true}
  {{- end }}
{{- end }}

{{/* (ROOT SERVER): the container of an entry of kedge.servers. */}}
{{- define "kedge.serverContainer" -}}
{{- $root := first . }}
{{- $server := last . }}
{{- $values := $root.Values }}
{{- $service := include "kedge.name" (list $root $server.component) }}
{{- $host := $server.host | default (printf "%s.%s.svc" $service $root.Release.Namespace) }}
{{- $env := prepend $values.extraEnv (dict "name" "SSL_CERT_FILE" "value" "/tools/ca-certificates.crt") }}
{{- $resources := $server.resources | default $values.fleet.resources -}}
- name: {{ $server.component }}
  {{- include "kedge.container" (dict "root" $root "env" $env "resources" $resources) | nindent 2 }}
  {{- if $server.site }}
  {{- /* A twin has no probe, because its site may join much later. */}}
  command: [supervise.sh, kedge, twin, {{ quote $server.site }}, --serve]
  ports:
  - {containerPort: {{ $server.port }}}
  {{- else }}
  command: [supervise.sh, kedge, fleet, serve]
  ports:
  - {containerPort: {{ $server.port }}}
  - {name: fleet-metrics, containerPort: 2395}
  readinessProbe: {tcpSocket: {port: {{ $server.port }}}, periodSeconds: 5, timeoutSeconds: 5}
  {{- end }}
  args:
  - --dir=/var/lib/kedge/{{ $server.dir }}
  - --address={{ contains ":" $host | ternary (printf "[%s]" $host) $host }}:{{ $server.port }}
  - --bind-address=0.0.0.0
  {{- if not $server.site }}
  - --service-cluster-ip-range={{ $server.serviceRange }}
  - --listen-metrics-urls=http://:2395
  {{- with $values.fleet.twins }}
  - --twins={{ int . }}
  {{- end }}
  {{- if $values.hub.rules }}
  - --sync-rules=/etc/kedge/rules.yaml
  {{- end }}
  {{- end }}
  {{- if $server.encryptionSecret }}
  - --encryption-provider-config=/secrets/encryption/encryption.yaml
  {{- end }}
  {{- if $values.oidc.issuerURL }}
  - {{ print "--oidc-issuer-url=" $values.oidc.issuerURL | quote }}
  - {{ print "--oidc-client-id=" $values.oidc.clientID | quote }}
  - {{ print "--oidc-username-claim=" $values.oidc.usernameClaim | quote }}
  - {{ print "--oidc-groups-claim=" $values.oidc.groupsClaim | quote }}
  {{- if $values.oidc.ca }}
  - --oidc-ca-file=/etc/kedge/oidc-ca.crt
  {{- end }}
  {{- end }}
  {{- if eq $values.audit.destination "stdout" }}
  - --audit-log-path=-
  {{- else }}
  - --audit-log-maxsize={{ int $values.audit.maxSize }}
  - --audit-log-maxbackup={{ int $values.audit.maxBackups }}
  {{- end }}
  {{- range $server.extraArgs }}
  - {{ quote . }}
  {{- end }}
  volumeMounts:
  {{- include "kedge.mounts" $root | nindent 2 }}
  {{- /* An API server must not read the CA of the sites or of another API server. */}}
  - {name: data, mountPath: /var/lib/kedge/{{ $server.dir }}, subPath: {{ $server.dir }}}
  {{- if $server.encryptionSecret }}
  - {name: {{ $server.component }}, mountPath: /secrets/encryption, readOnly: true}
  {{- end }}
{{- end }}

{{/* The Secret is optional, so that a missing one stops only its twin. */}}
{{- define "kedge.serverVolumes" -}}
{{- if .encryptionSecret -}}
- {name: {{ .component }}, secret: {secretName: {{ quote .encryptionSecret }}, defaultMode: 0440, optional: true}}
{{- end }}
{{- end }}
