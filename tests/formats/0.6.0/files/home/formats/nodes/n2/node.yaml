cluster: formats
cluster_id: 66723affee49fedfa2bef43e102f5a3d
id: 2
name: n2
listen: 127.0.0.1:26312
advertise: 127.0.0.1:26312
http: 127.0.0.1:26643
etcd: 127.0.0.1:15524
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 2000000
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
