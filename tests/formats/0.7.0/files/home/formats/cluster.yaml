cluster: formats
cluster_id: abc256a3b284f6fecf3f117a0a84fa75
file: null
facts:
  etcd: 127.0.0.1:0
  http: 127.0.0.1:0
  limits.history_bytes: 32MiB
  limits.history_changes: '65536'
  limits.max_pending_bytes: 64MiB
  limits.max_value_size: 1KiB
  nodes: n1 n2 n3
  nodes.n1.listen: any free port
  nodes.n1.role: voter
  nodes.n2.listen: any free port
  nodes.n2.role: voter
  nodes.n3.listen: any free port
  nodes.n3.role: voter
  program: sed -u '/"die"/Q' | python3 bank.py
  raft.check_quorum: 'true'
  raft.clock_drift: 1%
  raft.election_timeout: 500ms
  raft.heartbeat_interval: 50ms
  raft.lease_reads: 'false'
  raft.max_inflight_bytes: 1MiB
  raft.pre_vote: 'true'
  storage.keep_logs: 1GiB
  storage.on_corruption: recover
  storage.retain_entries: '20000'
  storage.segment_size: 133KiB
  storage.snapshot_every: '2000000'
  storage.sync: always
