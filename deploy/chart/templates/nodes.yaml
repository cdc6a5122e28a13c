{{- /* helm upgrade --reuse-values omits the values that the installed chart didn't have. */}}
{{- $archive := .Values.archive | default dict }}
{{- $account := .Values.serviceAccount | default dict }}
{{- $wait := hasKey .Values "restartWaitSeconds" | ternary .Values.restartWaitSeconds 600 | int }}
{{- if lt (int .Values.replicas) 3 }}
{{- $wait = 0 }}
{{- end }}
{{- if and (not $archive.url) (or $archive.keySecretName $archive.credentialsSecretName) }}
{{- fail "archive.keySecretName and archive.credentialsSecretName require archive.url" }}
{{- end }}
{{- if not (or .Values.tlsSecretName .Values.allowNoTls) }}
{{- fail "The nodes require TLS. Set tlsSecretName to a Secret with their certificate, or on a trusted network, set allowNoTls=true" }}
{{- end }}
{{- $labels := deepCopy (.Values.podLabels | default dict) }}
{{- if hasKey $labels "app" }}
{{- fail "podLabels must not contain app, because the services select the pods by that label" }}
{{- end }}
{{- $_ := set $labels "app" .Release.Name }}
{{- /* Azure's webhook provides the identity's token only to pods with this label. */}}
{{- if hasKey ($account.annotations | default dict) "azure.workload.identity/client-id" }}
{{- $_ := set $labels "azure.workload.identity/use" "true" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.replicas }}
  # After a full outage, no node is ready until a majority is running, so an ordered start would wait forever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ .Release.Name }} }
  template:
    metadata:
      labels: {{ toJson $labels }}
    spec:
      {{- if or $account.create $account.name }}
      serviceAccountName: {{ $account.name | default .Release.Name | quote }}
      {{- end }}
      # The limit of the preStop hook, plus 30 seconds for the node to stop.
      terminationGracePeriodSeconds: {{ add $wait 30 }}
      # Service links would create environment variables that begin with GRAFT_, like Graft's settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ .Release.Name }} }
      containers:
        - name: graft
          image: {{ .Values.image }}
          # The command is the same for every pod and every start. A node without data joins the cluster, or waits until
          # one exists. The node never bootstraps a cluster, because the other nodes may only be unreachable. A node
          # with data stays in its cluster regardless of these flags.
          command: ["/bin/sh", "-c"]
          args:
            - |
              exec graft start 0.0.0.0:8080 --no-bootstrap --data /data --name "$HOSTNAME" \
                --advertise "$HOSTNAME.{{ .Release.Name }}.$NAMESPACE.svc:8080" \
                --allow-host {{ .Release.Name }}-client --allow-host "{{ .Release.Name }}-client.$NAMESPACE" --allow-host "{{ .Release.Name }}-client.$NAMESPACE.svc" \
                --allow-host "{{ .Release.Name }}-client.$NAMESPACE.svc.{{ .Values.clusterDomain }}" \
                --cluster {{ include "graft.cluster" . }} \
                --secret-file /secret/secret "$@"
            # The shell's $0. Any further items are passed to graft start.
            - graft
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          # All but the namespace and the delay also apply to the CLI: kubectl exec {{ .Release.Name }}-0 -- graft status
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: GRAFT_CLUSTER, value: "{{ include "graft.cluster" . }}" }
            - { name: GRAFT_SECRET_FILE, value: /secret/secret }
            # Kubernetes keeps routing clients to the pod for a moment after it begins to terminate.
            - { name: GRAFT_STOP_DELAY, value: 5s }
            {{- if .Values.tlsSecretName }}
            - { name: GRAFT_CA, value: /tls/ca.crt }
            - { name: GRAFT_CERT, value: /tls/tls.crt }
            - { name: GRAFT_KEY, value: /tls/tls.key }
            {{- else }}
            - { name: GRAFT_ALLOW_NO_TLS, value: "true" }
            {{- end }}
            {{- with .Values.memoryBudget }}
            - { name: GRAFT_MEMORY, value: {{ printf "%sB" (trimSuffix "B" .) | quote }} }
            {{- end }}
            {{- if $archive.url }}
            - { name: GRAFT_ARCHIVE, value: {{ quote $archive.url }} }
            - { name: GRAFT_ARCHIVE_DAYS, value: {{ $archive.days | default 30 | int | quote }} }
            {{- end }}
            {{- if $archive.keySecretName }}
            - { name: GRAFT_ARCHIVE_KEY, value: /archive-key/key }
            {{- end }}
            {{- with .Values.extensions }}
            - { name: GRAFT_EXTENSION, value: {{ join "," . | quote }} }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $archive.credentialsSecretName }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: graft, containerPort: 8080 }
          {{- if $wait }}
          # Kubernetes replaces a pod even while one with a lower ordinal is down. This hook keeps the node running
          # until the cluster can spare it (exit code 8 means "not yet"), unless there is no quorum left to protect.
          lifecycle:
            preStop:
              exec:
                command:
                  - timeout
                  - "{{ $wait }}"
                  - /bin/sh
                  - -c
                  - |
                    failures=0
                    until graft status --can-stop "$HOSTNAME" --wait 5s; do
                      if [ $? = 8 ] && graft status; then failures=0; else failures=$((failures + 1)); fi
                      # One failure may be only an election.
                      [ $failures -lt 3 ] || exit 0
                    done
          {{- end }}
          # A node is live while it waits for a cluster or copies a large database, and ready once it serves requests.
          livenessProbe:
            # A hung node is of no use to the cluster, so don't wait for the hook.
            terminationGracePeriodSeconds: 30
            httpGet:
              path: /livez
              port: graft
              {{- if .Values.tlsSecretName }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: graft
              {{- if .Values.tlsSecretName }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: {{ .Values.cpu }}, memory: {{ .Values.memory }} }
            limits: { memory: {{ .Values.memoryLimit }} }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
            {{- if .Values.tlsSecretName }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            - { name: tmp, mountPath: /tmp }
            {{- if $archive.keySecretName }}
            - { name: archive-key, mountPath: /archive-key, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: secret
          secret: { secretName: {{ .Values.secretName }}, defaultMode: 0440 }
        {{- if .Values.tlsSecretName }}
        - name: tls
          secret: { secretName: {{ .Values.tlsSecretName }}, defaultMode: 0440 }
        {{- end }}
        - name: tmp
          emptyDir: {}
        {{- with $archive.keySecretName }}
        - name: archive-key
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- if .Values.storageClass }}
        storageClassName: {{ .Values.storageClass }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage }} }
