# Required: an image with raftctl 0.4.0 or newer. None is published; see docs/start/install.md.
image: ""

# The settings, with the keys of a cluster file. By default, `nodes` is 3 and `cluster` is the name of the objects.
# Helm reads words such as `on`, `no` and `y` as booleans, so put such names in quotes. `off` works as it is.
config: {}
#   nodes: 5
#   etcd: 0.0.0.0:2379
#   clients:
#     shop: {role: client, prefixes: [shop/]}

# The text of a cluster file, for example from `--set-file clusterFile=raftctl.yaml`. `config` is merged over it.
clusterFile: ""

# The name of the objects is the first of: fullnameOverride, RELEASE-nameOverride, `cluster` in the settings, and
# RELEASE (RELEASE-raftctl or RELEASE-ALIAS in a subchart). It cannot change after the installation.
nameOverride: ""
fullnameOverride: ""

# Declared clients whose identity the cluster keeps in a Secret. Its default name is NAME-CLIENT-identity.
# Its keys are ca.pem, cert.pem and key.pem, and the same as ca.crt, tls.crt and tls.key.
# `true` is short for {}, and `false` lets an overlay remove an entry.
clientSecrets: {}
#   shop: {}
#   web: {name: store, namespace: web, labels: {}, annotations: {}}

# Lifetime of these identities, from 5m to 365d. Empty means 90d.
clientSecretTTL: ""

# Secrets that get only ca.pem and ca.crt, for applications with certificates of `client_ca`.
caSecrets: []
#   - {name: store-ca, namespace: web}

# Name of your own Secret, whose key `secret` has at least 32 random characters. By default, the chart creates one.
# Set it with Argo CD or `helm template`: they cannot see the existing Secret, and would replace it each time.
existingSecret: ""

# For settings with `backup:`, the name of your Secret. Its keys must have these names, whatever paths the settings
# have: `backup-key` for the encryption key, and `backup-credentials` for the credentials of the store.
backupSecret: ""

# Never create an empty cluster: wait for a backup, or for members with data. `backup.restore: auto` still restores.
noCreate: false

# After the loss of a majority, the ID of the recovery plan in the pods' log. It restarts nothing, and may stay set.
recover: ""

# If the pods ask which archive is production's, the word in their log. It keeps the running cluster, or chooses the
# archive to restore. It restarts nothing, applies only to the state that the log has shown, and may stay set.
archive: ""

# Set this together with --force-conflicts of Helm 4, because a chart cannot see that option.
forceConflicts: false

# Kubernetes refuses to change these two after the installation. An empty class means the default class.
storageClass: ""
storageSize: 10Gi

# Memory request and limit of each node, such as 2Gi. If it is empty, a node requests 256Mi and has no limit.
memory: ""

# CPU request of each node.
cpu: 100m

# Merged over `memory` and `cpu`. Set a CPU limit only if you must, because a throttled leader misses heartbeats.
resources: {}

# For the pods of the upgrade check and of `helm test`. By default they follow `resources`, or else need 128Mi.
hookResources: {}

# User and group id of the pods, or `assigned` if the platform chooses them, as OpenShift does.
user: 1000

# The Service NAME-client. It also takes externalTrafficPolicy, internalTrafficPolicy, loadBalancerClass,
# loadBalancerIP, loadBalancerSourceRanges, sessionAffinity and trafficDistribution.
service:
  type: ClusterIP
  labels: {}
  annotations: {}

# The pods need the token of this account. The chart binds its Role to it, even if it does not create it.
serviceAccount:
  create: true
  name: ""
  labels: {}
  annotations: {}

# Limits incoming traffic. The lists have the form of `from` in a NetworkPolicy.
networkPolicy:
  enabled: false
  # Empty means this namespace, and those of clientSecrets and caSecrets.
  clients: []
  # Empty means everyone.
  metrics: []

# For the Prometheus Operator. It replaces the ServiceMonitor of `raftctl generate prometheus`.
podMonitor:
  enabled: false
  interval: 5s
  labels: {}

# Labels for the chart's objects and pods.
commonLabels: {}

# Further objects of the release. A map is used as it is, and a text is rendered as a template.
extraObjects: []

# These go into the pod as they are, for example to give it the credentials of a witness.
# A variable replaces an earlier one with the same name.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
imagePullSecrets: []
nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {}
priorityClassName: ""

# Replaces the default, which prefers a separate host for each pod.
affinity: {}

# Replaces the default, which prefers to spread the pods over all zones.
topologySpreadConstraints: []

# The chart reads imageRegistry (for an image that names no registry), imagePullSecrets and labels.
global: {}
