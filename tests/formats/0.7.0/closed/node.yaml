cluster: formats
cluster_id: 087332b85df770fdab74637074a95f7b
id: 1
name: n1
listen: 127.0.0.1:29378
advertise: 127.0.0.1:29378
http: 127.0.0.1:15737
etcd: 127.0.0.1:27343
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 60
  retain_entries: 40
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
