# The raftctl cluster {cluster}. Its nodes form it by themselves: docker compose up --wait
# It needs the image `raftctl`, and Compose 2.23.1. See docs/deploy/compose.md.
# Put your own changes in compose.override.yaml, because `raftctl generate compose --force` overwrites this file.
name: "{project}"

configs:
  cluster:
    content: |
{file}  # Whoever has this text can join the cluster. After you replace it, run `docker compose up -d --force-recreate`.
  secret:
    content: "{secret}"
{backup_configs}
services:
  # Compose cannot put configs into a container with `read_only`. So it puts them into a volume through this one, which
  # exits at once.
  raftctl_config:
    image: raftctl
    pull_policy: never
    labels: {{raftctl.settings: "{checksum}"}}
    entrypoint: [raftctl, version]
    network_mode: none
    configs:
      - {{source: cluster, target: /etc/raftctl/cluster.yaml}}
      - {{source: secret, target: /etc/raftctl/secret}}
{backup_targets}    volumes:
      - raftctl_config:/etc/raftctl
    # Otherwise each run leaves an anonymous volume behind.
    tmpfs: [/data]
