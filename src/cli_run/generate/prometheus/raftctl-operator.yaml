# For the Prometheus Operator. Apply it once, and add the labels by which your Prometheus selects these two objects.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: raftctl
  labels: {app.kubernetes.io/name: raftctl}
spec:
  namespaceSelector: {any: true}
  selector:
    matchLabels: {app.kubernetes.io/name: raftctl, app.kubernetes.io/component: node}
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: http
      interval: 5s
      # Each node reports which cluster it belongs to.
      honorLabels: true
      relabelings:
        # The Service may also select the pods of an application with the same `app` label.
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_name], regex: raftctl, action: keep}
        # A pod that has never answered cannot report its cluster.
        - {sourceLabels: [__meta_kubernetes_pod_annotation_raftctl_cluster], targetLabel: cluster}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: raftctl
  labels: {app.kubernetes.io/name: raftctl}
spec:
