# The guide is docs/kubernetes.md. values.schema.json rejects unknown keys, wrong types and common format errors.
# It does not check the values of `settings`, which a node checks when it starts, or the contents of Kubernetes objects
# such as `tolerations`, `podSecurityContext` and `extraEnv`.

image:
  # Required: no image is published. Build one with `npm ci && npm pack && docker build .`, and push it.
  # The name must not include a tag or digest.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: ""
  # Names of Secrets with registry credentials.
  pullSecrets: []

# 3 or 5. Each node needs its own machine.
replicas: 3

# Node settings, by their keys in docs/settings.md, except for the addresses, ports and paths that the chart sets.
# For example:
#   metricsPrefixes: [billing/, deploy/]
settings: {}

# The origin at which people open the dashboard. Alerts link to it, and it may make changes. The default suits
# `kubectl port-forward`. If empty, alerts link to a pod's DNS name.
dashboardUrl: http://localhost:8081

clusterKey:
  # A Secret with the key `cluster.pem`, from `holdfast cluster-key new`. If empty, the first install generates a key.
  # Required with tools that render the chart without access to the cluster, such as Argo CD.
  existingSecret: ""
  # DNS names for the certificate of a generated key, in addition to those of the Services.
  extraHosts: []

workloadIdentity:
  # Accepts this Kubernetes cluster's service-account tokens. Nodes then need egress to the API server.
  enabled: true
  audience: holdfast
  # Additional OIDC issuers, as in the setting `oidcIssuers`.
  extraIssuers: []

# Applied after every install and upgrade, in the format of `holdfast accounts apply`. For example:
#   billing:
#     permissions: ["acquire:billing/*"]
#     limits: { locks: 1000 }
#     identities:
#       - { issuer: kubernetes, subject: "system:serviceaccount:billing:worker" }
accounts: {}
# Removes accounts that are not listed above, with their access keys.
pruneAccounts: false

redis:
  enabled: false
  port: 6379
etcd:
  enabled: false
  port: 2379

# A ServiceMonitor for the Prometheus Operator, with its own access key.
metrics:
  enabled: false
  interval: 15s
  # Labels that your Prometheus selects ServiceMonitors by.
  labels: {}

# A PrometheusRule with the alerts of docs/runbook.md. Requires `metrics.enabled`.
alerts:
  enabled: false
  # Labels that your Prometheus selects PrometheusRules by.
  labels: {}
  # The longest acceptable hold of a lock that has waiters.
  stuckLockSeconds: 600
  # Prefixes of locks that are meant to be held while others wait, such as leader elections.
  longHeldPrefixes: [elections/]
  # The maximum age of the last backup. The backup alerts exist only with `backup.enabled`.
  backupAgeSeconds: 172800
  # The URL of your copy of docs/runbook.md, for the annotation `runbook_url`.
  runbookUrl: ""
  # Names of alerts to omit.
  disabled: []
  # Fields to merge into alerts. For example:
  #   HoldfastLockStuck: { labels: { severity: critical } }
  overrides: {}

backup:
  enabled: false
  # Required: a PersistentVolumeClaim that you create, so that the backups outlive the release.
  existingClaim: ""
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  # The number of backups to keep.
  keep: 14

networkPolicy:
  # Admits only nodes, Prometheus, and pods with the label `holdfast-client: "true"`.
  enabled: true
  monitoringNamespace: monitoring
  # Additional ingress rules, for example for an ingress controller.
  extraIngress: []

# Kubernetes does not allow changes to these values after the first install.
persistence:
  size: 2Gi
  # The default is the cluster's default class. Prefer local SSDs.
  storageClass: ""

resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 1Gi }

# For the setup, backup and test pods.
jobResources:
  requests: { cpu: 100m, memory: 128Mi }
  limits: { memory: 1Gi }

# `preferred` allows several nodes on one machine, as in a test cluster. One machine failure can then cause an outage.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Additions to the node's container, for example OTEL_ variables or the files of `tlsCertFile`.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
