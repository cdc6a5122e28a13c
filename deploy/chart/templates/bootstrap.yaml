{{- if .Release.IsInstall }}
# Bootstraps the cluster on installation; upgrades don't include this job. The job waits until all nodes report that
# they have no data. Argo CD treats every upgrade as an installation, and a Job is immutable, so the annotations make
# Argo CD delete and recreate the job. If the cluster already exists, the job does nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-bootstrap
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
spec:
  backoffLimit: 100
  template:
    metadata:
      labels: { app: {{ .Release.Name }}-bootstrap }
    spec:
      restartPolicy: OnFailure
      {{- $account := .Values.serviceAccount | default dict }}
      {{- if or $account.create $account.name }}
      # The service account may provide the image pull secrets.
      serviceAccountName: {{ $account.name | default .Release.Name | quote }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: graft
          image: {{ .Values.image }}
          command: [graft, bootstrap, --cluster, "{{ include "graft.cluster" . }}", --secret-file, /secret/secret, --timeout, 24h]
          {{- if .Values.tlsSecretName }}
          env:
            - { name: GRAFT_CA, value: /tls/ca.crt }
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secret, mountPath: /secret, readOnly: true }
            {{- if .Values.tlsSecretName }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secret
          secret: { secretName: {{ .Values.secretName }}, defaultMode: 0440 }
        {{- if .Values.tlsSecretName }}
        - name: tls
          secret: { secretName: {{ .Values.tlsSecretName }}, defaultMode: 0440 }
        {{- end }}
        - name: tmp
          emptyDir: {}
{{- end }}
