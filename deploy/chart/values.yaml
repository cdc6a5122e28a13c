# There is no published image. Build one with ./package image.
image: graft:0.4.0

# The Secret whose key 'secret' contains the cluster secret. Create it before you install the chart:
#   kubectl create secret generic graft --from-literal=secret="$(openssl rand -hex 32)"
secretName: graft

# A Secret with tls.crt, tls.key and ca.crt, as cert-manager creates it. Leave empty to disable TLS. The certificate
# must cover all node and service names (docs/operations/kubernetes.md).
tlsSecretName: ""

# Use an odd number. Before you scale down, remove the nodes from the cluster (docs/operations/kubernetes.md).
replicas: 3

storage: 10Gi
# Leave empty to use the default storage class.
storageClass: ""

cpu: 100m
memory: 256Mi
# Large requests and responses can use up to 1 GiB in total.
memoryLimit: 2Gi

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
