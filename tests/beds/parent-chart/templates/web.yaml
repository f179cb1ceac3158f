apiVersion: v1
kind: Secret
metadata: {name: backup}
stringData: {backup-key: {{ quote .Values.backupKey }} }
---
# For each write, it prints the outcome, the time and a hash of its certificate.
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: {{ .Values.raftctl.clientSecrets.web.namespace | default .Release.Namespace }}
spec:
  terminationGracePeriodSeconds: 5
  containers:
    - name: web
      image: etcdctl:bed
      command: [sh, -c]
      args:
        - |
          until etcdctl put billing/rate 0 2>&1 | grep PermissionDenied; do sleep 1; done
          while sleep 1; do
            now=$(date +%s)
            etcdctl put web/$now 1 >/dev/null 2>&1 && outcome=written || outcome=failed
            echo $outcome $now $(md5sum </identity/tls.crt)
          done
      env:
        - {name: ETCDCTL_ENDPOINTS, value: "https://{{ .Release.Name }}-raftctl-client.{{ .Release.Namespace }}:2379"}
        - {name: ETCDCTL_CACERT, value: /identity/ca.crt}
        - {name: ETCDCTL_CERT, value: /identity/tls.crt}
        - {name: ETCDCTL_KEY, value: /identity/tls.key}
      volumeMounts: [{name: identity, mountPath: /identity}]
  volumes:
    - name: identity
      secret:
        secretName: "{{ .Release.Name }}-raftctl-web-identity"
        items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]
