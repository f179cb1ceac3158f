cluster: every-key
cluster_id: 00112233445566778899aabbccddeeff
id: 1
name: n1
listen: 127.0.0.1:7101
advertise: n1.example:7101
http: 127.0.0.1:9101
etcd: 127.0.0.1:2379
peers:
  n2: n2.example:7101
  n3: n3.example:7101
storage:
  segment_size_bytes: 8388608
  sync: none
  on_corruption: refuse
  snapshot_every: 5000
  retain_entries: 10
