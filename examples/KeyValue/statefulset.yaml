# The key-value store on three pods. Every pod has the same configuration, and no bootstrap command is needed.
# Replace key-value:1.0 with your image, and create the cluster secret and the certificate first:
#   graft init keys --secret --cert key-value-peers
#   kubectl create secret generic key-value --from-file=keys/secret --from-file=keys/ca.pem \
#     --from-file=keys/node.pem --from-file=keys/node-key.pem

# One DNS name for all nodes, and one for each: key-value-0.key-value-peers and so on.
# The names must resolve before the pods are ready, because the nodes become ready only after finding each other.
apiVersion: v1
kind: Service
metadata:
  name: key-value-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: key-value }
  ports:
    - { name: raft, port: 4101 }
---
# The service for clients.
apiVersion: v1
kind: Service
metadata:
  name: key-value
spec:
  selector: { app: key-value }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: key-value
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: key-value }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: key-value
spec:
  serviceName: key-value-peers
  replicas: 3
  # No node is ready on its own, so an ordered start would wait forever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: key-value }
  template:
    metadata:
      labels: { app: key-value }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654 }
      containers:
        - name: key-value
          image: key-value:1.0
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ASPNETCORE_HTTP_PORTS, value: "8080" }
            - { name: Graft__DataDirectory, value: "/data" }
            - { name: Graft__Listen, value: "0.0.0.0:4101" }
            # Unlike the pod's IP address, this name survives a restart.
            - { name: Graft__Advertised, value: "$(POD_NAME).key-value-peers:4101" }
            - { name: Graft__Name, value: "$(POD_NAME)" }
            - { name: Graft__Peers, value: "key-value-peers:4101" }
            # Keep this equal to the number of replicas.
            - { name: Graft__BootstrapExpect, value: "3" }
            - { name: Graft__SecretFile, value: "/secret/secret" }
            - { name: Graft__Tls__CertificatePath, value: "/secret/node.pem" }
            - { name: Graft__Tls__KeyPath, value: "/secret/node-key.pem" }
            - { name: Graft__Tls__AuthorityPath, value: "/secret/ca.pem" }
            # New nodes connect to each other by IP address, so all nodes share this name.
            - { name: Graft__Tls__ServerName, value: "key-value-peers" }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: raft, containerPort: 4101 }
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: key-value, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
