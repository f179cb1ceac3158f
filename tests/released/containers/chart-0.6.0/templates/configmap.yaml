{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- /*
Each combination of image and settings has its own ConfigMap, which the pod template names. So a file reaches a pod
only through a StatefulSet that Kubernetes has accepted. A pod whose ConfigMap is gone reads the one without a suffix.
*/}}
{{- $files := dict $cluster.name $cluster.text }}

{{- /*
The files in use stay as they are. Pods of the chart 0.3.0 use the one without a suffix.
If no pod is ready, the rollout cannot advance. Helm then deletes the old files at its end, and all pods get the new one.
*/}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $cluster.name }}
{{- if ($set.status).readyReplicas }}
  {{- $pods := list $set.spec.template }}
  {{- range until (max $set.spec.replicas $set.status.replicas | int) }}
    {{- $pods = append $pods (lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $cluster.name .)) }}
  {{- end }}
  {{- range compact $pods }}
    {{- $name := dig "annotations" "raftctl/config-map" $cluster.name .metadata }}
    {{- with lookup "v1" "ConfigMap" $.Release.Namespace $name | dig "data" "cluster.yaml" "" }}
      {{- $_ := set $files $name . }}
    {{- end }}
  {{- end }}

  {{- /* Helm 3 cannot roll back a refused upgrade that would have deleted an object, so it deletes ten at a time. */}}
  {{- if hasPrefix "v3." .Capabilities.HelmVersion.Version }}
    {{- $older := dict }}
    {{- range (lookup "v1" "ConfigMap" .Release.Namespace "").items }}
      {{- $isOwn := eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name }}
      {{- if and $isOwn (regexMatch (printf "^%s-[0-9a-f]{10}$" $cluster.name) .metadata.name) (dig "data" "cluster.yaml" "" .) }}
        {{- $_ := set $older .metadata.name (get .data "cluster.yaml") }}
      {{- end }}
    {{- end }}
    {{- if le (len $older) 10 }}{{ $files = merge $files $older }}{{ end }}
  {{- end }}
{{- end }}

{{- /* Argo CD has no `lookup`, but it can keep an old file until the rollout has ended. */}}
{{- $annotations := dict "argocd.argoproj.io/sync-options" "PruneLast=true" }}
{{- range $name, $text := set $files $cluster.configMap $cluster.text }}
---
apiVersion: v1
kind: ConfigMap
{{ include "raftctl.metadata" (dict "root" $ "name" $name "annotations" $annotations) }}
data:
  cluster.yaml: {{ quote $text }}
{{- end }}
