# The guide is docs/operate/kubernetes.md, and the table in README.md is generated from the comments below. values.schema.json
# rejects unknown keys, wrong types and common format errors. It does not check the values of `settings`, which a node
# checks when it starts, or the contents of Kubernetes objects such as `tolerations` and `extraEnv`.

# For the `condition` of a parent chart. This chart does not read it.
enabled: true
# The name of the StatefulSet, and the prefix of all other names. Changing it creates a new, empty cluster.
fullnameOverride: ""
# Labels for all objects and pods.
commonLabels: {}
# Omits the user and group IDs of `podSecurityContext`, so that OpenShift assigns them.
openshift: false

image:
  # Without a tag or digest. Required in a clone, where you build the image with `npm ci && npm pack && docker build .`
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  # Pins the image, as in `sha256:…`.
  digest: ""
  # `Always`, `IfNotPresent` or `Never`.
  pullPolicy: ""
  # Names of Secrets with registry credentials.
  pullSecrets: []

# 3 or 5. Each node needs its own machine.
replicas: 3

init:
  # Runs a Job that creates the cluster, if this installation has generated its key and has had no cluster yet.
  # With any other key, the Job's log shows the command that creates it.
  enabled: true

# Before Kubernetes 1.37, an upgrade fails while a node is not ready, unless it creates this revision of the release.
# The error has the number.
allowUnreadyRevision: 0

# Node settings, by their keys in docs/reference/settings.md, except for the addresses, ports and paths that the chart sets.
# For example:
#   metricsPrefixes: [billing/, deploy/]
#   streamingApi: disabled  # if a gateway restricts requests by method or path
settings: {}

# The origin at which people open the dashboard. It may make changes, and alerts link to it unless `ingress` is enabled.
# The default suits `kubectl port-forward`. If empty, alerts link to a pod's DNS name.
dashboardUrl: http://localhost:8081

clusterKey:
  # A Secret with the key `cluster.pem`, from `holdfast cluster-key new`. If empty, the first install generates a key.
  # With your own key, the nodes wait for one `holdfast init`.
  # Required with tools that render the chart without access to the cluster, such as Argo CD.
  existingSecret: ""
  # DNS names for the certificate of a generated key, in addition to those of the Services. An upgrade cannot add one.
  extraHosts: []

workloadIdentity:
  # Accepts this Kubernetes cluster's service-account tokens. Nodes then need egress to the API server.
  enabled: true
  # The audience that tokens must have.
  audience: holdfast
  # Additional OIDC issuers, as in the setting `oidcIssuers`.
  extraIssuers: []

# Applied after every install and upgrade, in the format of `holdfast accounts apply`. An account that you delete here
# loses its permissions and identities, but keeps its access keys. For example:
#   billing:
#     permissions: ["acquire:billing/*"]
#     limits: { locks: 1000 }
#     identities:
#       - { issuer: kubernetes, subject: "system:serviceaccount:billing:worker" }
#       - { issuer: kubernetes, subjectPrefix: "system:serviceaccount:invoices:" }
accounts: {}
# Removes every account that `accounts` does not list, also those of `holdfast key new`, and revokes its keys.
pruneAccounts: false

redis:
  # Serves the Redis protocol, with its own Service.
  enabled: false
  # The port of the nodes and the Service.
  port: 6379
etcd:
  # Serves the etcd protocol, with its own Service.
  enabled: false
  # The port of the nodes and the Service.
  port: 2379

service:
  # The type of the HTTP, Redis and etcd Services: `ClusterIP` (the default), `NodePort` or `LoadBalancer`.
  type: ""
  # Annotations for those Services.
  annotations: {}
  # The address ranges that a load balancer admits.
  loadBalancerSourceRanges: []
  # `SingleStack`, `PreferDualStack` or `RequireDualStack`, also for the headless Service.
  ipFamilyPolicy: ""
  # `IPv4`, `IPv6` or both, also for the headless Service.
  ipFamilies: []

ingress:
  # Exposes the dashboard and the HTTP API at `https://` and `host`.
  enabled: false
  # Required: the DNS name.
  host: ""
  # The default is the cluster's default IngressClass.
  className: ""
  # Annotations for the controller. Its read timeout must exceed 60 seconds.
  annotations: {}
  # The Secret with the certificate for `host`. The default is the controller's certificate.
  tlsSecret: ""
  # Confirms that your annotations make the controller use HTTPS to the nodes. Required, unless `settings.plainHttp` is
  # `proxied`, with which the nodes accept credentials in plaintext from every pod that can reach them.
  backendTls: false
  # Required with `networkPolicy.enabled`: the namespace of the controller's pods.
  controllerNamespace: ""

metrics:
  # Creates a ServiceMonitor for the Prometheus Operator, with its own access key.
  enabled: false
  # The scrape interval.
  interval: 15s
  # Labels that your Prometheus selects ServiceMonitors by.
  labels: {}

alerts:
  # Creates a PrometheusRule with the alerts of docs/operate/runbook.md. Requires `metrics.enabled`.
  enabled: false
  # Labels that your Prometheus selects PrometheusRules by.
  labels: {}
  # The longest acceptable hold of a lock that has waiters.
  stuckLockSeconds: 600
  # The prefixes that `HoldfastLockStuck` ignores: locks that are meant to be held while others wait, such as elections.
  longHeldPrefixes: [elections/]
  # The maximum age of the last backup. The backup alerts exist only with `backup.enabled`.
  backupAgeSeconds: 172800
  # The URL of your copy of docs/operate/runbook.md, for the annotation `runbook_url`.
  runbookUrl: ""
  # Names of alerts to omit.
  disabled: []
  # Fields to merge into alerts. For example:
  #   HoldfastLockStuck: { labels: { severity: critical } }
  overrides: {}

backup:
  # Creates a CronJob that saves backups.
  enabled: false
  # Required: a PersistentVolumeClaim that you create, so that the backups outlive the release.
  existingClaim: ""
  # The schedule, in cron format.
  schedule: "0 3 * * *"
  # The time zone of the schedule.
  timeZone: Etc/UTC
  # The number of backups to keep.
  keep: 14

networkPolicy:
  # Admits only nodes, Prometheus, the ingress controller, and pods with the label `holdfast-client: "true"`.
  enabled: true
  # The namespace of Prometheus.
  monitoringNamespace: monitoring
  # Additional ingress rules, for example for clients outside Kubernetes.
  extraIngress: []

persistence:
  # The size of each node's volume. To enlarge it later, follow docs/operate/kubernetes.md.
  size: 2Gi
  # The default is the cluster's default class. Prefer local SSDs. It cannot be changed later.
  storageClass: ""

# For each node. The defaults fit about 1,500 connected clients.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 1Gi }

# For the init, setup, backup and test pods.
jobResources:
  requests: { cpu: 100m, memory: 128Mi }
  limits: { memory: 1Gi }

# `preferred` allows several nodes on one machine, as in a test cluster. One machine failure can then cause an outage.
antiAffinity: required
# For the nodes. A `podAntiAffinity` in it replaces `antiAffinity`.
affinity: {}
# For the nodes, whose labels are the default `labelSelector`. If empty, the nodes prefer different zones.
topologySpreadConstraints: []
# For all pods.
nodeSelector: {}
# For all pods.
tolerations: []
# For all pods.
priorityClassName: ""
# For the nodes. An entry that disables the sidecar of Istio or Linkerd applies to all pods.
podLabels: {}
# For the nodes, with the same exception.
podAnnotations: {}
# For the init, setup, backup and test pods, which never finish if they have a classic sidecar.
jobPodLabels: {}
# For the same pods.
jobPodAnnotations: {}
# For all pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Variables for the node's container, such as `HTTPS_PROXY` or those of OpenTelemetry.
extraEnv: []
# Volumes for the nodes, for example with the files of `tlsCertFile`.
extraVolumes: []
# Mounts for the node's container.
extraVolumeMounts: []
