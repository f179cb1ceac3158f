# A configuration for a Prometheus that runs in Kubernetes, and may list and watch pods.
# If you have a prometheus.yml, add both entries to it instead; the path is relative to its directory.
rule_files:
  - raftctl-rules.yml
scrape_configs:
  - job_name: raftctl
    scrape_interval: 5s
    # Each node reports which cluster it belongs to.
    honor_labels: true
    kubernetes_sd_configs:
      - role: pod
        selectors: [{role: pod, label: app.kubernetes.io/name=raftctl}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      # A pod that has never answered cannot report its cluster.
      - {source_labels: [__meta_kubernetes_pod_annotation_raftctl_cluster], target_label: cluster}
