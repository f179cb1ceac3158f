{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- if not (or .Values.existingSecret (lookup "v1" "Secret" .Release.Namespace $cluster.peersSecret)) }}
# Whoever has this text can join the cluster. A hook is no part of the release, so neither an upgrade nor a rollback
# brings back a secret that was replaced.
apiVersion: v1
kind: Secret
{{ include "raftctl.metadata" (dict "root" . "name" $cluster.peersSecret "annotations" (dict "helm.sh/hook" "pre-install,pre-upgrade")) }}
stringData:
  secret: {{ randAlphaNum 64 | quote }}
{{- end }}
{{- range include "raftctl.filledSecrets" . | fromJsonArray }}
---
# The leader fills this Secret. It has no `data` here, so that applying it again does not empty it.
apiVersion: v1
kind: Secret
{{ include "raftctl.metadata" (merge (dict "root" $ "component" "client") .) }}
type: Opaque
{{- end }}
