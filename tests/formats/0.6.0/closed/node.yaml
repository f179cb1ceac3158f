cluster: formats
cluster_id: 5dc2c2f747e7af141456b27cae7ab8bd
id: 3
name: n3
listen: 127.0.0.1:31578
advertise: 127.0.0.1:31578
http: 127.0.0.1:13087
etcd: 127.0.0.1:14060
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 60
  retain_entries: 40
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
