{{- $cluster := include "raftctl.cluster" . | fromJson }}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "raftctl.metadata" (dict "root" . "name" $cluster.name) }}
spec:
  # One at a time: a node must catch up before the next one is stopped.
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "raftctl.selector" $cluster }}
    matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: Exists}]
