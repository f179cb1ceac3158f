# Three machines that raftctl manages over SSH. Replace the hosts with your own, then:
#   raftctl cluster up clusters/hosts.yaml
cluster: prod
nodes:
  - {name: n1, host: ops@n1.example.com}
  - {name: n2, host: ops@n2.example.com}
  - {name: n3, host: ops@n3.example.com, data_dir: /srv/raft}
# Metrics for Prometheus, on every address of each host.
http: 0.0.0.0:7180
