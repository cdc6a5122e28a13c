# DNS names for the nodes: {{ .Release.Name }}-0.{{ .Release.Name }} and so on.
# The names resolve before the pods are ready, so that the nodes can find each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: { app: {{ .Release.Name }} }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ .Release.Name }} }
  ports:
    - { name: graft, port: 8080, targetPort: graft }
---
# The service for clients. It selects all ready nodes, each of which accepts reads and writes.
# From another namespace, use {{ .Release.Name }}-client.NAMESPACE.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-client
  labels: { app: {{ .Release.Name }} }
spec:
  selector: { app: {{ .Release.Name }} }
  ports:
    - { name: graft, port: 8080, targetPort: graft }
