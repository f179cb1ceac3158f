cluster: formats
cluster_id: 66723affee49fedfa2bef43e102f5a3d
id: 1
name: n1
listen: 127.0.0.1:23448
advertise: 127.0.0.1:23448
http: 127.0.0.1:17937
etcd: 127.0.0.1:18218
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 2000000
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
