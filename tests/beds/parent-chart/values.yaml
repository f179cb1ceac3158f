backupKey: ""

raftctl:
  image: raftctl:0.7.0
  config:
    etcd: 0.0.0.0:2379
    raft: {election_timeout: 2s}
    backup: {to: /archive, key_file: backup-key, restore: auto}
    clients:
      web: {role: client, prefixes: [web/]}
  clientSecrets: {web: {}}
  clientSecretTTL: 5m
  caSecrets: [{name: shop-ca, namespace: default}]
  backupSecret: backup
  # The directory outlives the namespace, as a bucket would.
  extraVolumes: [{name: archive, hostPath: {path: /archive}}]
  extraVolumeMounts: [{name: archive, mountPath: /archive}]
