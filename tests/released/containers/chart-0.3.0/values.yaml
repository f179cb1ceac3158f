# Required: an image with raftctl 0.3.0 or newer. None is published; see docs/reference/containers.md.
image: ""

# Required: the text of the cluster file, for example from `--set-file clusterFile=raftctl.yaml`.
# It is text because Helm would change values such as `off`. The pods get it unchanged.
clusterFile: ""

# Kubernetes refuses to change these two after the installation. An empty class means the default class.
storageClass: ""
storageSize: 10Gi

# Memory request and limit of each pod, such as 2Gi. If it is empty, a pod requests 256Mi and has no limit.
memory: ""

# CPU request of each pod.
cpu: 100m

# User and group id of the pods, or `assigned` if the platform chooses them, as OpenShift does.
user: 1000

# Name of your own Secret, whose key `secret` has at least 32 random characters. By default, the chart creates one.
# Set it with Argo CD or `helm template`: they cannot see the existing Secret, and would replace it each time.
existingSecret: ""

# For a cluster file with `backup:`, the name of your Secret with the keys `backup-key` and `backup-credentials`.
backupSecret: ""

# Never create an empty cluster: wait for a backup, or for members with data.
noCreate: false

# These go into the pod as they are, for example to give it the credentials of a witness.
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
