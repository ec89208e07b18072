# docs/production/kubernetes.md explains how to install, scale and upgrade this chart.

# The number of nodes: 1, or from 3 to 64. Lowering it drains the last pods, stops them and deletes their volume claims, and
# cannot go below 3.
replicas: 3

image:
  repository: registry.example.org/sojourn
  # The default is the chart's version. The chart's jobs need an image that was built from the same version.
  tag: ""
  pullPolicy: ""
  # Such as [{ name: registry-login }]
  pullSecrets: []

# Kubernetes fixes both when it creates the StatefulSet.
storage:
  size: 20Gi
  className: ""

# Add a memory limit that suits your nodes. Without one, reports and the memory alert go by the machine's memory.
resources:
  requests:
    cpu: "1"
    memory: 2Gi

# Any settings of sojourn.toml, such as { cluster: { shards: 32 } }. They override the chart's.
config: {}

# Each certificate comes from the secret that you name, or else from cert-manager, or else from the chart.
# Choose before you install: a new authority for the peers needs a restart of all pods together.
tls:
  # For clients, with tls.crt and tls.key
  existingSecret: ""
  # For traffic between nodes, with tls.crt, tls.key and ca.crt
  existingPeerSecret: ""
  # More DNS names for the clients' certificate. The chart's own certificate keeps the names that it was created with.
  extraNames: []
  certManager:
    enabled: false
    # The issuer of the clients' certificate, such as { kind: ClusterIssuer, name: internal }. The default is a new authority.
    issuerRef: {}

keys:
  # A secret with secrets.key, which encrypts stored secrets. By default, the chart generates one.
  existingSecret: ""

backup:
  # Backups begin once you set this to s3://BUCKET/PREFIX.
  to: ""
  # keys, web_identity, container or instance
  credentials: keys
  everySeconds: 86400
  keepDays: 35
  # A secret with variables such as AWS_REGION and AWS_ACCESS_KEY_ID
  existingSecret: ""
  # A secret with backup.key from `sojourn backup keygen`, to encrypt the backups
  keySecret: ""

# Setting a host creates its Ingress. The pods serve HTTPS, which most controllers must be told in an annotation.
ingress:
  className: ""
  # The console and the JSON API
  console:
    host: ""
    tlsSecret: ""
    annotations: {}
  # Signal intake and email links
  public:
    host: ""
    tlsSecret: ""
    annotations: {}

# If you expose these without the chart's Ingresses, set console_url and public_url in config.listen.
service:
  api:
    type: ClusterIP
    annotations: {}
  public:
    type: ClusterIP
    annotations: {}

# Resources for the Prometheus Operator
monitoring:
  podMonitor: false
  rules: false
  interval: 15s
  # A secret with token and ca.crt. The default is NAME-metrics.
  existingSecret: ""
  # The labels that your Prometheus selects
  labels: {}

scaling:
  # Refuses to lower the replicas without a drain. It needs Kubernetes 1.30 and the right to create admission policies.
  guard: true
  # The scaling job gives up after this long.
  timeoutSeconds: 3600

# The pods that initialise and scale the cluster
jobs:
  podAnnotations: {}
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      cpu: 500m
      memory: 256Mi

serviceAccount:
  annotations: {}

# Turn this off only to try the chart on fewer machines than replicas.
onePodPerMachine: true
# If your machines have zone labels, DoNotSchedule guarantees that the pods are spread over the zones.
zoneSpread: ScheduleAnyway
nodeSelector: {}
tolerations: []
priorityClassName: ""
# How long a restarted pod must be ready before it counts as available, so that DNS learns its address
minReadySeconds: 30

podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# Additions to the nodes' pods, in the format of Kubernetes
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# The name of the resources. The default is the release's name, followed by -sojourn unless it contains that word.
fullnameOverride: ""

# Only for `helm template`: renders a job that runs this command on the first volume, such as [restore, "s3://BUCKET/PREFIX"].
# See docs/production/restore-containers.md.
volumeCommand: []

# Only for generating packaging/kubernetes, where Kustomize sets the namespace, the image and the ConfigMap's name
forKustomize: false
