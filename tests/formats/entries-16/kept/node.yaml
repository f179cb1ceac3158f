cluster: demo
cluster_id: 9e3582cc460a740348fd09005d3906d2
id: 1
name: n1
listen: 127.0.0.1:18696
advertise: 127.0.0.1:18696
http: 127.0.0.1:23071
storage:
  segment_size_bytes: 136192
  sync: always
  on_corruption: recover
  snapshot_every: 2000000
  retain_entries: 20000
# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.
upgrade_raftctl_for_entry_version: 16
