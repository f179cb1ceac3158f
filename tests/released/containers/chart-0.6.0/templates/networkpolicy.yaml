{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- if (.Values.networkPolicy).enabled }}
{{- $namespaces := list .Release.Namespace }}
{{- range include "raftctl.filledSecrets" . | fromJsonArray }}
  {{- $namespaces = append $namespaces .namespace | uniq }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "raftctl.metadata" (dict "root" . "name" $cluster.name) }}
spec:
  podSelector:
    matchLabels: {{ include "raftctl.selector" $cluster }}
  # The chart does not know the addresses of the Kubernetes API and the backup store, so it cannot limit egress.
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: 7101, protocol: UDP}
        - {port: 7101, protocol: TCP}
        {{- if $cluster.etcdPort }}
        - {port: etcd, protocol: TCP}
        {{- end }}
      from:
        # The nodes, and the pod of `helm test`.
        - podSelector:
            matchLabels: {app.kubernetes.io/name: raftctl, app.kubernetes.io/instance: {{ quote $cluster.name }} }
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- else }}
        - namespaceSelector:
            matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: {{ toJson $namespaces }} }]
        {{- end }}
    - ports: [{port: 7180, protocol: TCP}]
      {{- with .Values.networkPolicy.metrics }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
