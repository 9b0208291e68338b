# docs/kubernetes.md explains these values.

# The image with its tag, such as registry.example.com/pessoa:0.7.0. Required.
image: ""
imagePullSecrets: []
# The name of the nodes, with which the names of all objects begin. By default the release's; as a dependency, RELEASE-pessoa.
# It cannot change later.
fullnameOverride: ""

# Nodes. Lowering the count first moves the data away.
replicas: 3
# Allows a count below the replication factor of a topic.
allowLowerReplication: false
# "zones" spreads replicas over zones if there are several, and otherwise over machines; it needs a ClusterRole that lists
# the machines. "machines" needs none.
spread: zones

storage:
  size: 20Gi # can grow, but not shrink
  class: ""

# Your own Secret with the key "secret". Otherwise the chart uses the Secret with the nodes' name, and creates it if it is missing.
secret: ""
# Leaves the cluster without TLS and logins, open to every pod.
insecure: false

# More settings of the nodes, such as auto-create: "on".
settings: {}
# These five are for the nodes. The last two replace the chart's, which prefer different zones and machines.
resources:
  requests: {cpu: "1", memory: 1Gi}
envFrom: []
priorityClassName: ""
affinity: {}
topologySpreadConstraints: []

# These five are for all pods.
nodeSelector: {}
tolerations: []
podLabels: {}
podAnnotations: {}
# null removes a key. On OpenShift, the chart leaves out these three ids.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

# For the Jobs that install and upgrade.
jobResources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: "1", memory: 512Mi}
# For a role that gives access to the bucket.
serviceAccountAnnotations: {}
clusterDomain: cluster.local
# A node that is added waits this long, until no DNS cache says that its name is unknown.
dnsCacheSeconds: 30

upgrade:
  timeout: 4m # for each step, such as a pod that has to become ready
  allowPause: false # stops a node even if some partitions then refuse writes

# Access from outside Kubernetes, with a Service for each node.
external:
  enabled: false
  type: NodePort # or LoadBalancer
  # The name or address that clients dial. {ordinal} stands for the pod's number, and a LoadBalancer needs it.
  host: ""
  # Pod N serves Pessoa's clients on this port + 2N, and Kafka's on the next one.
  firstNodePort: 30880
  annotations: {} # {ordinal} works in the values
  insecure: false # allows access to an open cluster

bucket:
  url: "" # such as s3://events/prod?region=eu-west-1
  secret: "" # with the keys "access-key-id" and "secret-access-key"

# Topics, queues, users, access rules, quotas and schemas, for `pessoa apply`.
apply:
  file: ""
  files: {} # by name, beside the file
  secret: "" # its keys become variables, for password_env
  allowDestructive: false
  prune: false

console:
  enabled: false
  publicUrl: ""
  tlsSecret: "" # of the type kubernetes.io/tls
  insecure: false # allows a console without logins or without HTTPS
  args: []
  resources: {}

# The same values as the console.
registry:
  enabled: false
  publicUrl: ""
  tlsSecret: ""
  insecure: false
  args: []
  resources: {}

# NAME: {file: a file of `pessoa run`}. Each also takes replicas, args, resources, files (by name, beside its own in
# /etc/pessoa-worker), envSecret (its keys become variables) and loginSecret (with the key "settings"; otherwise it gets
# a user with only its rights).
pipelines: {}

podMonitor:
  enabled: false
  labels: {}
