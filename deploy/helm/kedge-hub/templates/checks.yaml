{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Checks that involve several values. values.schema.json checks each value by itself. */}}
{{- $etcd := .Values.etcd }}
{{- /* This check only prevents an outage. Without lookup, prepare-volume.sh still protects the CA. */}}
{{- if and (not $etcd.endpoints) (lookup "apps/v1" "Deployment" .Release.Namespace (include "kedge.name" (list . "hub"))) }}
  {{- fail "etcd.endpoints is missing, but the hubs of this release run on etcd" }}
{{- end }}
{{- if and $etcd.endpoints (eq .Values.audit.destination "volume") }}
  {{- fail "audit.destination must be stdout, because hubs on etcd have no volume" }}
{{- end }}
{{- if and $etcd.endpoints .Values.maintenance }}
  {{- fail "maintenance is for a hub on a volume. To stop hubs on etcd, set etcd.replicas=0" }}
{{- end }}
{{- if ne (empty $etcd.tlsSecret) (not (contains "https://" (join "," $etcd.endpoints))) }}
  {{- fail "etcd.tlsSecret and https URLs in etcd.endpoints must be set together" }}
{{- end }}
{{- if ne (empty .Values.oidc.issuerURL) (empty .Values.oidc.clientID) }}
  {{- fail "oidc.issuerURL and oidc.clientID must be set together" }}
{{- end }}
{{- $ports := dict "2381" "the hub's metrics" "2390" "the hub" "2391" "the status page" "2395" "the fleet's metrics" }}
{{- $components := list }}
{{- range include "kedge.servers" . | fromJsonArray }}
  {{- if has .component $components }}
    {{- fail (printf "twins lists the site %s twice" .site) }}
  {{- end }}
  {{- $components = append $components .component }}
  {{- $port := toString .port }}
  {{- if hasKey $ports $port }}
    {{- fail (printf "%s needs another port, because %s is that of %s" .component $port (get $ports $port)) }}
  {{- end }}
  {{- if not $etcd.endpoints }}
    {{- $_ := set $ports $port .component }}
  {{- end }}
{{- end }}
