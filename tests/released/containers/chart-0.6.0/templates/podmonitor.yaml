{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- if (.Values.podMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "raftctl.metadata" (dict "root" . "name" $cluster.name "labels" .Values.podMonitor.labels) }}
spec:
  selector:
    matchLabels: {{ include "raftctl.selector" $cluster }}
  # The alerts expect the job `raftctl`.
  jobLabel: app.kubernetes.io/name
  podMetricsEndpoints:
    - port: http
      interval: {{ .Values.podMonitor.interval | default "5s" | quote }}
      # Each node reports which cluster it belongs to.
      honorLabels: true
      relabelings:
        # A pod that has never answered cannot report its cluster.
        - {sourceLabels: [__meta_kubernetes_pod_annotation_raftctl_cluster], targetLabel: cluster}
{{- end }}
