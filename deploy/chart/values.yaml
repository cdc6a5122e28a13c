# There is no published image. Build one with ./package image.
image: graft:0.7.0

# The Secret whose key 'secret' contains the cluster secret. Create it before you install the chart:
#   kubectl create secret generic graft --from-literal=secret="$(openssl rand -hex 32)"
secretName: graft

# A Secret with tls.crt, tls.key and ca.crt, as cert-manager creates it. The certificate must cover all node and
# service names (docs/operations/kubernetes.md). Required unless allowNoTls is true.
tlsSecretName: ""
# Whether the nodes may run without tlsSecretName. Passwords and all data then cross the network unencrypted.
allowNoTls: false

# Use an odd number. Before you scale down, remove the nodes from the cluster (docs/operations/kubernetes.md).
replicas: 3

# The size of each volume. To raise it after installation, see "Grow the volumes" in docs/operations/kubernetes.md.
storage: 10Gi
# Leave empty to use the default storage class.
storageClass: ""

cpu: 100m
# With 1,000 named databases, request at least 600Mi, and keep the limit at 2Gi or more.
memory: 256Mi
memoryLimit: 2Gi
# A node's memory budget, such as 1536Mi (docs/operations/memory.md). Leave empty to use memoryLimit. A lower budget
# leaves room for commands that run in the pod, such as graft restore. A node reduces a higher one to memoryLimit.
memoryBudget: ""

# Continuous backup (docs/operations/continuous-backup.md).
archive:
  # Such as s3://acme/graft?region=eu-central-1, azure://acme/backups/graft, or a directory on a shared volume in
  # extraVolumes.
  url: ""
  # The retention period.
  days: 30
  # A Secret whose key 'key' contains the encryption key. Keep a copy outside of Kubernetes.
  keySecretName: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or with AZURE_STORAGE_CONNECTION_STRING. To use the
  # service account's IAM role or workload identity instead, add credentials=machine to the URL.
  credentialsSecretName: ""

serviceAccount:
  create: false
  # Defaults to the release's name if create is true, and otherwise to the namespace's default account.
  name: ""
  # Such as eks.amazonaws.com/role-arn or azure.workload.identity/client-id.
  annotations: {}

# Additional labels for the nodes' pods. With an existing service account, Azure's workload identity requires
# azure.workload.identity/use: "true".
podLabels: {}

# A PodMonitor for the Prometheus Operator (docs/operations/monitoring.md).
podMonitor:
  # A Secret whose key 'token' contains the token of any user. Leave empty to create no PodMonitor.
  tokenSecretName: ""
  # The labels by which your Prometheus selects monitors, such as release: prometheus.
  labels: {}

# How long a terminating pod waits until the cluster can spare it. There is no wait with 0, or with fewer than three
# replicas.
restartWaitSeconds: 600

# SQLite extensions, such as [vec@0.1.9=/extensions/vec0.so] (docs/server/extensions.md). The files must be in the
# image, or on a volume in extraVolumes.
extensions: []

# Additional arguments of graft start, such as [--webhook-host, hooks.example.org]. Each must be a string, so quote
# numbers, "on" and "off".
extraArgs: []
# Additional items for the nodes' env, volumes and volumeMounts, in the format of a pod specification.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
