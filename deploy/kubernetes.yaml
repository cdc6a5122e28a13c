# A three-node cluster with one volume per node. First create the cluster secret:
#   kubectl create secret generic graft --from-literal=secret="$(openssl rand -hex 32)"
# Create the secret graft-tls with tls.crt, tls.key and ca.crt, as docs/operations/kubernetes.md shows.
# Then replace graft:0.7.0 with your image (./package image builds one).
# To run without TLS on a trusted network:
#   sed '/#tls$/d; s/#no-tls //' deploy/kubernetes.yaml | kubectl apply -f -
# After 'kubectl apply', the nodes wait for a cluster. Bootstrap the cluster once:
#   kubectl exec graft-0 -- graft bootstrap --timeout 10m
# docs/operations/kubernetes.md covers scaling, volume replacement, recovery and upgrades.

# DNS names for the nodes: graft-0.graft and so on.
# The names resolve before the pods are ready, so that the nodes can find each other.
apiVersion: v1
kind: Service
metadata:
  name: graft
  labels: { app: graft }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: graft }
  ports:
    - { name: graft, port: 8080, targetPort: graft }
---
# The service for clients. It selects all ready nodes, each of which accepts reads and writes.
# From another namespace, use graft-client.NAMESPACE.
apiVersion: v1
kind: Service
metadata:
  name: graft-client
  labels: { app: graft }
spec:
  selector: { app: graft }
  ports:
    - { name: graft, port: 8080, targetPort: graft }
---
# Three nodes tolerate one failure, so allow only one voluntary disruption at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: graft
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: graft }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: graft
spec:
  serviceName: graft
  replicas: 3
  # After a full outage, no node is ready until a majority is running, so an ordered start would wait forever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: graft }
  template:
    metadata:
      labels: { app: graft }
    spec:
      # The limit of the preStop hook, plus 30 seconds for the node to stop.
      terminationGracePeriodSeconds: 630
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
                  matchLabels: { app: graft }
      containers:
        - name: graft
          image: graft:0.7.0
          # The command is the same for every pod and every start. A node without data joins the cluster, or waits until
          # one exists. The node never bootstraps a cluster, because the other nodes may only be unreachable. A node
          # with data stays in its cluster regardless of these flags.
          command: ["/bin/sh", "-c"]
          args:
            - |
              exec graft start 0.0.0.0:8080 --no-bootstrap --data /data --name "$HOSTNAME" \
                --advertise "$HOSTNAME.graft.$NAMESPACE.svc:8080" \
                --allow-host graft-client --allow-host "graft-client.$NAMESPACE" --allow-host "graft-client.$NAMESPACE.svc" \
                --allow-host "graft-client.$NAMESPACE.svc.cluster.local" \
                --cluster graft-0.graft:8080,graft-1.graft:8080,graft-2.graft:8080 \
                --secret-file /secret/secret "$@"
            # The shell's $0. Any further items are passed to graft start.
            - graft
          # All but the namespace and the delay also apply to the CLI: kubectl exec graft-0 -- graft status
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: GRAFT_CLUSTER, value: "graft-0.graft:8080,graft-1.graft:8080,graft-2.graft:8080" }
            - { name: GRAFT_SECRET_FILE, value: /secret/secret }
            # Kubernetes keeps routing clients to the pod for a moment after it begins to terminate.
            - { name: GRAFT_STOP_DELAY, value: 5s }
            - { name: GRAFT_CA, value: /tls/ca.crt } #tls
            - { name: GRAFT_CERT, value: /tls/tls.crt } #tls
            - { name: GRAFT_KEY, value: /tls/tls.key } #tls
            #no-tls - { name: GRAFT_ALLOW_NO_TLS, value: "true" }
          ports:
            - { name: graft, containerPort: 8080 }
          # Kubernetes replaces a pod even while one with a lower ordinal is down. This hook keeps the node running
          # until the cluster can spare it (exit code 8 means "not yet"), unless there is no quorum left to protect.
          lifecycle:
            preStop:
              exec:
                command:
                  - timeout
                  - "600"
                  - /bin/sh
                  - -c
                  - |
                    failures=0
                    until graft status --can-stop "$HOSTNAME" --wait 5s; do
                      if [ $? = 8 ] && graft status; then failures=0; else failures=$((failures + 1)); fi
                      # One failure may be only an election.
                      [ $failures -lt 3 ] || exit 0
                    done
          # A node is live while it waits for a cluster or copies a large database, and ready once it serves requests.
          livenessProbe:
            # A hung node is of no use to the cluster, so don't wait for the hook.
            terminationGracePeriodSeconds: 30
            httpGet:
              path: /livez
              port: graft
              scheme: HTTPS #tls
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: graft
              scheme: HTTPS #tls
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true } #tls
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secret
          secret: { secretName: graft, defaultMode: 0440 }
        - name: tls #tls
          secret: { secretName: graft-tls, defaultMode: 0440 } #tls
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
