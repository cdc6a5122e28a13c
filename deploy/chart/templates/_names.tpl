{{/* The cluster's initial nodes. Nodes that are added later use these addresses to join. */}}
{{- define "graft.cluster" -}}
{{ .Release.Name }}-0.{{ .Release.Name }}:8080
{{- if gt (int .Values.replicas) 1 -}}
,{{ .Release.Name }}-1.{{ .Release.Name }}:8080
{{- end -}}
{{- if gt (int .Values.replicas) 2 -}}
,{{ .Release.Name }}-2.{{ .Release.Name }}:8080
{{- end -}}
{{- end -}}
