# A complete configuration: prometheus --config.file=raftctl.yml
# If you have a prometheus.yml, add both entries to it instead; their paths are relative to its directory.
rule_files:
  - raftctl-rules.yml
scrape_configs:
  # The alerts look for this name.
  - job_name: raftctl
    scrape_interval: 5s
    # Each node reports which cluster it belongs to.
    honor_labels: true
    file_sd_configs:
      # One file for each cluster. Prometheus picks up changes automatically.
      - files: [raftctl-targets-*.yml]
