
  "{host}":
    image: raftctl
    # Built locally; an image with this name in a registry is not this one.
    pull_policy: never
    hostname: "{host}"
    # Restart after a reboot, or a restart of the container daemon, too.
    restart: unless-stopped
    stop_grace_period: 30s
    # This changes when the files are generated with other settings, which restarts the containers.
    labels: {{raftctl.settings: "{checksum}"}}
    entrypoint: {command}
    environment:
      RAFTCTL_NODE_NAME: "{name}"
      RAFTCTL_HOME: /data/home
      RAFTCTL_CLUSTER: "{cluster}"
      RAFTCTL_NODE_HTTP: "0.0.0.0:{HTTP_PORT}"
      RAFTCTL_NODE_ETCD: "{etcd}"
    configs:
      - {{source: cluster, target: /etc/raftctl/cluster.yaml}}
      - {{source: secret, target: /etc/raftctl/secret}}
    volumes:
      - "{host}:/data"
    healthcheck:
      test: [CMD, raftctl, status, --wait, writable, --timeout, 3s, --quiet]
      interval: 5s
      start_period: 30s
