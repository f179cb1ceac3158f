# Whoever has this text can join the cluster. You can replace it at any time.
apiVersion: v1
kind: Secret
metadata:
  name: "{name}-peers"
  labels: {{{labels}, app.kubernetes.io/component: node}}
stringData:
  secret: "{secret}"
---
