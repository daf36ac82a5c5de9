# docs/operate/kubernetes.md explains these values.

image:
  # Where you have pushed the image that `./dev package` makes.
  repository: localhost/coterie
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The nodes with data. Change it with `helm upgrade`, never with `kubectl scale`: a hook tells the cluster which members it has.
replicas: 3
membersHook:
  enabled: true
  deadlineSeconds: 280

# One more pod, which votes and holds no data (docs/operate/witness.md). It is meant for `replicas: 2`.
# It gets a change only when you delete it. The values below take the place of the nodes' own, and it shares the others.
witness:
  enabled: false
  storage:
    # Its log grows for as long as a node with data is away.
    size: 10Gi
    className: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 256Mi
  nodeSelector: {}
  tolerations: []

# RollingUpdate: a change restarts the pods one by one, and is refused if that would stop a pod while another is not ready.
# OnDelete: a pod gets a change only when you delete it.
updateStrategy: RollingUpdate

# The data groups of a sharded cluster (docs/operate/sharding.md). 0: the cluster is not sharded. A hook adds groups, and never removes one.
shards: 0
# Opens port 7429, at which Cluster clients see the shards.
clusterPort: false

# Further settings of `coterie serve` (docs/reference/configuration.md), such as maxmemory-policy: allkeys-lru.
settings: {}

# A Secret with the key `password`, for the default user. Empty: the chart creates one with a random password.
passwordSecret: ""

tls:
  # For clients, HTTP and the links between nodes.
  enabled: false
  # Two Secrets from different authorities, each with ca.crt, tls.crt and tls.key.
  serverSecret: ""
  peerSecret: ""
  # The Secrets have POD.crt and POD.key for each pod, in place of tls.crt and tls.key.
  perPod: false

# A Secret with the key `key`, which encrypts the nodes' volumes. Empty: they are not encrypted.
encryptionSecret: ""

storage:
  # To raise it later, see "Growing the volumes" in the guide.
  size: 10Gi
  # Cold values stay only on the volume, which then needs 2.5 times the data (docs/operate/tiering.md).
  tiering: false
  # Empty: the default class.
  className: ""

# The ceiling for the data follows from the memory limit (docs/operate/memory.md).
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 1Gi

spread:
  # required: no two pods on one machine. preferred: they may share one, as in a test cluster.
  machines: required
  zones: preferred
  zoneLabel: topology.kubernetes.io/zone
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

clusterDomain: cluster.local
# "[::]" in an IPv6 cluster.
listenAddress: 0.0.0.0
service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  # Only the nodes reach the peer port. Without TLS, nothing else protects it.
  enabled: true
  # Who reaches the client ports and the HTTP port, as in the `from` of a NetworkPolicy. Empty: everybody.
  from: []

probes:
  # How long a node may take to read its data.
  startupSeconds: 3600
  # How long a node may be silent. It must exceed your longest command.
  livenessSeconds: 180

metrics:
  # A PodMonitor for the Prometheus Operator.
  enabled: false
  # A Secret with the keys `username` and `password`, of a user who may run COTERIE STATUS.
  loginSecret: ""
  interval: 15s
  labels: {}

# Makes this cluster a standby of another (docs/operate/standby.md).
standby:
  # The URL of the other cluster's Service, such as rediss://db.east.example:7379.
  of: ""
  # A Secret with that cluster's `password`, and for rediss:// with its `ca.crt`.
  secret: ""

backup:
  enabled: false
  # The nodes ship the log to s3.url every second, and verify the backup daily. false: a CronJob takes it on the schedule.
  continuous: false
  schedule: "17 * * * *"
  retain: 7d
  deadlineSeconds: 3300
  # A Secret with the key `key`, which encrypts the backups. Empty: encryptionSecret does, if there is one.
  keySecret: ""
  # Set it for one backup, if a new cluster is to use the place of an earlier one whose data it does not have.
  acceptLoss: false
  s3:
    # s3://BUCKET/PREFIX. Empty: the backups go to a volume.
    url: ""
    # AWS_REGION and AWS_ENDPOINT_URL_S3, unless the Secret has them.
    region: ""
    endpoint: ""
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty: the job uses the role of its service account or of its machine.
    secret: ""
    # A Secret with the key `ca.crt`, if the server's certificate is from a private authority.
    caSecret: ""
  serviceAccount:
    create: false
    # Empty: the CronJob's name if the chart creates the account, and otherwise the namespace's default account.
    name: ""
    # Such as eks.amazonaws.com/role-arn.
    annotations: {}
  volume:
    # Empty: the chart creates a claim, which outlives the release.
    existingClaim: ""
    size: 20Gi
    className: ""
  # With tiering, verification needs temporary room for all data: the source of a volume, such as {ephemeral: ...}. Empty: an emptyDir.
  scratch: {}
  # Verification holds all data in memory, or those of one group. Empty: the same as the nodes.
  resources: {}
