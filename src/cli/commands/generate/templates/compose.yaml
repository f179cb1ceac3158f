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

services:
