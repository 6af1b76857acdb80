# docs/kubernetes.md shows how to use this chart.

# The image, which is required, and the name or path of the program in it.
image: ""
program: flotilla

# The number of members: 3, 5 or 7. With `spread`, each one needs a node of its own.
replicas: 3
spread: true

# Set this if the pods have IPv6 addresses. The members then listen on IPv6 and IPv4.
ipv6: false

# The volume of each member. Kubernetes does not let an upgrade change these.
storage: 20Gi
storageClass: ""

# An existing claim for the archive of the journal, which all members must be able to mount (ReadWriteMany).
archiveClaim: ""

# A pod that is told to stop goes on until the cluster can do without it, but for at most this many seconds.
stopTimeout: 3600

# Refuses a `kubectl scale` that would stop voters. Installing this policy needs rights for the whole Kubernetes cluster.
guardScaling: false

# Stops all members, and starts an idle pod on the volume of each, for a restore or a repair.
maintenance: false

# The names under which HTTP clients reach the members, besides those of the Service. They have no port.
hosts: []

# Further options of `serve`, such as --http-origins=https://shop.example.com.
args: []

# Fields of Options, as for `serve --set`. If you raise these three, raise the memory request too.
settings:
  client_memory_bytes_max: 128MiB
  pending_bytes_max: 64MiB
  write_buffer_bytes: 64MiB

# These go into the pod as they are.
resources:
  requests: {cpu: 500m, memory: 1Gi}
env: []
volumes: []
volumeMounts: []
imagePullSecrets: []
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}
initContainers: []
