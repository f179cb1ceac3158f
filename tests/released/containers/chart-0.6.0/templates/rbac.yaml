{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- $secretsIn := dict .Release.Namespace list }}
{{- range include "raftctl.filledSecrets" . | fromJsonArray }}
  {{- $_ := set $secretsIn .namespace (append (get $secretsIn .namespace | default list) .name) }}
{{- end }}
{{- range $namespace, $secrets := $secretsIn }}
{{- $isOwn := eq $namespace $.Release.Namespace }}
{{- /* Clusters with the same name in several namespaces may serve one application. */}}
{{- $name := $isOwn | ternary $cluster.name (printf "%s.%s" $cluster.name $.Release.Namespace) }}
{{- $metadata := include "raftctl.metadata" (dict "root" $ "name" $name "namespace" $namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ $metadata }}
rules:
  {{- if $isOwn }}
  # A pod must tell a restart from a scale-down, find volumes that have no pod, and read the newest cluster file.
  # These rules name no objects, because Kustomize would not rename those here.
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get]}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims, namespaces, configmaps], verbs: [get]}
  {{- end }}
  {{- /* An empty list would allow all Secrets. */}}
  {{- with $secrets }}
  - {apiGroups: [""], resources: [secrets], verbs: [get, patch], resourceNames: {{ toJson . }} }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $name }} }
subjects:
  - kind: ServiceAccount
    name: {{ quote $cluster.account }}
    {{- if not $isOwn }}
    namespace: {{ quote $.Release.Namespace }}
    {{- end }}
{{- end }}
