{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /*
One Pod has the hub and all API servers, which reach the datastore and the Pods of sites through Unix sockets.
kedge creates its CAs on the volume. The claim is not part of the release, so neither Helm nor Argo CD deletes it.
*/}}
{{- if not .Values.etcd.endpoints }}
{{- $hub := list . "hub" }}
{{- $servers := include "kedge.servers" . | fromJsonArray }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "kedge.metadata" $hub | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ include "kedge.name" $hub }}
  {{- /* With the default policy, a rollback would wait for the broken Pod to become ready. */}}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kedge.selector" $hub | nindent 6 }}
  template:
    {{- include "kedge.podTemplate" $hub | nindent 4 }}
      initContainers:
      {{- include "kedge.copyBusybox" . | nindent 6 }}
      {{- if .Values.maintenance }}
      containers:
      - name: hub
        {{- $env := list (dict "name" "MAINTENANCE" "value" "true") }}
        {{- include "kedge.container" (dict "root" . "env" $env) | nindent 8 }}
        command: [supervise.sh, sleep, "3600"]
        volumeMounts:
        {{- include "kedge.mounts" . | nindent 8 }}
        - {name: data, mountPath: /var/lib/kedge}
      {{- else }}
      {{- if $servers }}
      {{- include "kedge.copyApiserver" . | nindent 6 }}
      {{- end }}
      - name: prepare-volume
        {{- include "kedge.container" (dict "root" .) | nindent 8 }}
        command: [prepare-volume.sh{{ range $servers }}, {{ .dir }}{{ end }}]
        volumeMounts:
        {{- include "kedge.mounts" . | nindent 8 }}
        - {name: data, mountPath: /var/lib/kedge}
        - {name: ca, mountPath: /secrets/ca, readOnly: true}
      containers:
      {{- include "kedge.hubContainer" . | nindent 6 }}
      {{- range $servers }}
      {{- include "kedge.serverContainer" (list $ .) | nindent 6 }}
      {{- end }}
      {{- end }}
      volumes:
      {{- include "kedge.volumes" . | nindent 6 }}
      - {name: ca, secret: {secretName: {{ include "kedge.name" (list . "ca") }}, defaultMode: 0440, optional: true}}
      {{- range $servers }}
      {{- include "kedge.serverVolumes" . | nindent 6 }}
      {{- end }}
  {{- if .Values.persistence.existingClaim }}
      - {name: data, persistentVolumeClaim: {claimName: {{ quote .Values.persistence.existingClaim }}}}
  {{- else }}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
      {{- /* The claim inherits the label by which some installations of Argo CD recognize their objects. */}}
      annotations:
        argocd.argoproj.io/sync-options: Prune=false,Delete=false
        argocd.argoproj.io/compare-options: IgnoreExtraneous
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ .Values.persistence.size }}}}
      {{- with .Values.persistence.storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
  {{- end }}
{{- end }}
