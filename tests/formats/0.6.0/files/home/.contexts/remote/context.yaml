endpoints:
- n1.example:7101
- n2.example:7101
cluster_id: 66723affee49fedfa2bef43e102f5a3d
