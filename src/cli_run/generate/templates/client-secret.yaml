# The leader fills this Secret. It has no `data` here, so that applying it again keeps the identity.
apiVersion: v1
kind: Secret
metadata:
  name: "{secret}"
  labels: {{{labels}, app.kubernetes.io/component: client}}
type: Opaque
---
