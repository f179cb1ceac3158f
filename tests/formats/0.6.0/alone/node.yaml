cluster: pair
cluster_id: 1bf8566aa9414daf3b45dd00ec518920
id: 2
name: n2
listen: 127.0.0.1:21149
advertise: 127.0.0.1:21149
http: 127.0.0.1:28016
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 20
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
