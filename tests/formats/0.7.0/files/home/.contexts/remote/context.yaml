endpoints:
- n1.example:7101
- n2.example:7101
cluster_id: abc256a3b284f6fecf3f117a0a84fa75
