cluster: pair
cluster_id: 8bc949346ce41d2a3d1feeeb849df0ab
id: 2
name: n2
listen: 127.0.0.1:17790
advertise: 127.0.0.1:17790
http: 127.0.0.1:17147
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 20
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
