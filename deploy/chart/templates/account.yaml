{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account.name | default .Release.Name | quote }}
  {{- with $account.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- else if $account.annotations }}
{{- fail "serviceAccount.annotations requires serviceAccount.create=true" }}
{{- end }}
