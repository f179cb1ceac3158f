# Three applications share a cluster. `raftctl cert issue --all` creates their identities.
cluster: demo
nodes: 3
etcd: https://127.0.0.1:0
clients:
  shop: {role: client, prefixes: [shop/]}
  grafana: {role: reader}
  nightly: {role: reader, backups: true}
