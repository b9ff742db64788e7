{{/* SPDX-License-Identifier: Apache-2.0 */}}

{{/* Shortens a name so that it stays unique and fits a label, even with the suffix of a StatefulSet's revision. */}}
{{- define "kedge.shorten" -}}
{{- if gt (len .) 52 }}{{ trunc 43 . }}-{{ sha256sum . | trunc 8 }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* The next three templates take the list (ROOT COMPONENT). */}}
{{- define "kedge.name" -}}
{{- include "kedge.shorten" (printf "%s-%s" (first .).Release.Name (last .)) }}
{{- end }}

{{- define "kedge.selector" -}}
app.kubernetes.io/name: kedge-hub
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "kedge.metadata" -}}
name: {{ include "kedge.name" . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "kedge.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{- define "kedge.image" -}}
{{- required "set image.repository to where you have pushed the kedge image" .Values.image.repository -}}
:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* A JSON list with the values of the fleet and of each twin, and their `component` and `dir`. */}}
{{- define "kedge.servers" -}}
{{- $servers := list }}
{{- if .Values.fleet.enabled }}
  {{- $servers = append $servers (merge (dict "component" "fleet" "dir" "fleet") .Values.fleet) }}
{{- end }}
{{- range .Values.twins }}
  {{- $component := include "kedge.shorten" (print "twin-" .site) }}
  {{- $servers = append $servers (merge (dict "component" $component "dir" (print "twins/" .site)) .) }}
{{- end }}
{{- toJson $servers }}
{{- end }}
