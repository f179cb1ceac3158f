# A raftctl cluster file: create and start the cluster with `raftctl cluster up FILE`.
# Lines such as `# role: voter` show defaults: remove the # to change them.
# Values can contain variables: ${PORT}, or ${PORT:-7101} with a default.
# `raftctl config check FILE` checks this file, `raftctl config view --file FILE` shows the values in effect.

# Name of the cluster
cluster: files

# Number of nodes, or a list of them
# On real machines, give each node a `host` (an SSH destination), and perhaps a `data_dir`.
nodes:
  - name: n1
    # IP address and UDP port; port 0 picks a free port once
    # listen: 127.0.0.1:0
    # host:port for other nodes and clients, if different from `listen`, which gets this port if it has none
    # advertise: 127.0.0.1:7101
    # Voter, or learner: a learner has all data but no vote
    # role: voter
    # Address for the health checks and metrics of this node, instead of the common one
    # http: 127.0.0.1:0
    # Address for the etcd v3 API of this node, instead of the common one
    # etcd: off
    # Storage settings of this node, if different from the others
    # storage: {snapshot_every: 2000000}
  - name: n2
  - name: n3

# Applications and people by name, each with a `role` and perhaps `prefixes`: `shop: {role: client, prefixes: [shop/]}`
# clients: {}
# PEM file with your company's CA, whose certificates count for declared clients, or `off`
# client_ca: off
# Admit etcd clients that have a password but no certificate, over TLS, while etcd authentication is enabled
# etcd_password_login: false
# With two voters: a location outside both machines, such as a directory on a network share, that lets one voter continue when the other is down, or `off`
# witness: off
# Address for the health checks and metrics of each node, or `off`
# http: 127.0.0.1:0
# Address for the etcd v3 API of each node, or `off`; on loopback all users of the machine may read and write there, elsewhere clients need certificates
# etcd: off
# Further hosts for the certificate of each node, such as a load balancer, or `off`
# etcd_name: off
# Command that runs your own program on each node, for `raftctl call`, or `off`; it runs where you start the cluster
# program: off

raft:
  # A follower starts an election after one to two election timeouts without a leader
  # election_timeout: 500ms
  # Interval between heartbeats of the leader; at most a fifth of the election timeout
  # heartbeat_interval: 50ms
  # Run a pre-vote: check whether an election can be won before starting it
  # pre_vote: true
  # A leader without a majority steps down
  # check_quorum: true
  # Serve reads without a round of heartbeats; needs pre_vote and check_quorum, and no virtual machine that its host may pause
  # lease_reads: false
  # Maximum difference in speed between two clocks, for lease reads; at most 20%
  # clock_drift: 1%
  # Maximum log data in flight to one peer
  # max_inflight_bytes: 1MiB

storage:
  # Size of a log segment file
  # segment_size: 64MiB
  # Maximum number of entries between snapshots
  # snapshot_every: 2000000
  # Number of entries to keep in the log before a snapshot
  # retain_entries: 20000
  # Maximum size of older logs and snapshots that each node keeps, so that you can go back to an earlier point in time; they are deleted early when the disk gets full
  # keep_logs: 1GiB
  # When to sync writes to disk; with `none`, a power failure may lose acknowledged writes: for experiments only
  # sync: always
  # What a node does when it finds damage
  # on_corruption: recover

limits:
  # Maximum size of a value
  # max_value_size: 1536KiB
  # Maximum size of writes waiting to be committed
  # max_pending_bytes: 64MiB
  # Number of changes to keep for watches and for reads of older revisions
  # history_changes: 65536
  # Maximum size of these changes, in the memory of each node; at most 4GiB
  # history_bytes: 32MiB

backup:
  # Directory, or address with s3://, gs:// or az://, to which the cluster copies its snapshots and entries continuously, or `off`
  # to: off
  # File with the key that encrypts the archive: 64 hexadecimal digits
  # key_file: off
  # File with the keys that `key_file` has replaced, one on each line; they only open older objects
  # old_key_file: off
  # With `false`, whoever can read the store can read all data
  # encrypt: true
  # How far back the archive reaches at least
  # keep: 7d
  # Interval at which the cluster reads the archive back, and deletes what has expired
  # verify_every: 6h
  # What a new cluster does if the store has an archive of its name: refuse to start, restore it, or start empty
  # restore: manual
