cluster: "formats"
nodes:
  - name: "n1"
    listen: "127.0.0.1:15840"
  - name: "n2"
    listen: "127.0.0.1:20749"
  - name: "n3"
    listen: "127.0.0.1:15891"
raft:
  check_quorum: true
  clock_drift: 1%
  election_timeout: 500ms
  heartbeat_interval: 50ms
  lease_reads: false
  max_inflight_bytes: 1MiB
  pre_vote: true
limits:
  history_bytes: 32MiB
  history_changes: 65536
  max_pending_bytes: 64MiB
  max_value_size: 1KiB
# Settings of single nodes are not exported, such as `backup`, `etcd` and `program`.
