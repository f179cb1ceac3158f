cluster: formats
cluster_id: abc256a3b284f6fecf3f117a0a84fa75
id: 3
name: n3
listen: 127.0.0.1:15891
advertise: 127.0.0.1:15891
http: 127.0.0.1:14858
etcd: 127.0.0.1:13453
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 2000000
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
