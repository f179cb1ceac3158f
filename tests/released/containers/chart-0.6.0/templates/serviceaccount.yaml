{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- $account := .Values.serviceAccount | default dict }}
{{- if dig "create" true $account }}
apiVersion: v1
kind: ServiceAccount
{{ include "raftctl.metadata" (dict "root" . "name" $cluster.account "labels" $account.labels "annotations" $account.annotations) }}
{{- end }}
