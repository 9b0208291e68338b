# docs/kubernetes.md explains these values.

# The image with its tag, such as registry.example.com/pessoa:0.7.0. Required.
image: ""
imagePullSecrets: []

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

# A Secret with the key "secret", which turns on TLS, logins and access rules.
secret: ""

# More settings of the nodes, such as auto-create: "on".
settings: {}
resources:
  requests: {cpu: "1", memory: 1Gi}
nodeSelector: {}
tolerations: []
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
  insecure: false # allows access without a secret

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

# The same values as the console.
registry:
  enabled: false
  publicUrl: ""
  tlsSecret: ""
  insecure: false
  args: []

# NAME: {config: a connector file}, and NAME: {sql: INSERT INTO ...}. Both also take replicas, args, resources,
# envSecret (its keys become variables) and loginSecret (with the key "settings"; otherwise they log in with the cluster's secret).
connectors: {}
queries: {}

podMonitor:
  enabled: false
  labels: {}
