cluster: demo
cluster_id: b9427dc3ea3bcf88512a86b0fec86b08
id: 1
name: n1
listen: 127.0.0.1:22624
advertise: 127.0.0.1:22624
http: 127.0.0.1:24367
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 2000000
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
