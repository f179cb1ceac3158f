# The keys of a local cluster that need no other file, with variables and anchors.
x-small: &small
  storage: {segment_size: 4MiB, snapshot_every: 1000}
cluster: every-key
nodes:
  - name: n1
    listen: 127.0.0.1:7101
    advertise: localhost:7101
    role: voter
    http: 127.0.0.1:9101
    etcd: 127.0.0.1:2379
    storage:
      segment_size: 8MiB
      snapshot_every: 5000
      retain_entries: 10
      sync: none
      on_corruption: refuse
  - {name: n2, listen: "127.0.0.1:${NOT_SET_N2_PORT:-7102}", <<: *small}
  - {name: n3, role: learner, http: off, etcd: off}
http: 127.0.0.1:0
etcd: 127.0.0.1:0
program: python3 bank.py
raft:
  election_timeout: 1s
  heartbeat_interval: 100ms
  pre_vote: true
  check_quorum: true
  lease_reads: true
  clock_drift: 2%
  max_inflight_bytes: 2MiB
storage:
  segment_size: 16MiB
  snapshot_every: 100000
  retain_entries: 1000
  keep_logs: 64MiB
  sync: always
  on_corruption: recover
limits:
  max_value_size: 512KiB
  max_pending_bytes: 32MiB
  history_changes: 1000
  history_bytes: 8MiB
etcd_name: [store.example]
etcd_password_login: false
clients:
  shop: {role: client, prefixes: [shop/]}
backup: {to: /srv/backups, encrypt: false, keep: 3d, verify_every: 1h, restore: never}
