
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
      RAFTCTL_NODE_ETCD_NAME: {etcd_names}
      # A backup passes through a temporary file, and /tmp may be read-only.
      TMPDIR: /data
    expose: {ports}
    depends_on:
      raftctl_config: {{condition: service_completed_successfully}}
    volumes:
      - "{host}:/data"
      - raftctl_config:/etc/raftctl:ro
    healthcheck:
      test: [CMD, raftctl, status, --wait, writable, --timeout, 3s, --quiet]
      interval: 5s
      start_period: 30s
