{{/* The labels of an object, as JSON. Takes `root`, and optionally `component` and further `labels`. */}}
{{- define "raftctl.labels" -}}
  {{- $name := (include "raftctl.cluster" .root | fromJson).name -}}
  {{- $own := dict "app.kubernetes.io/name" "raftctl" "app.kubernetes.io/instance" $name "app.kubernetes.io/component" (.component | default "node") -}}
  {{- $labels := dict -}}
  {{- range list (.root.Values.global).labels .root.Values.commonLabels .labels $own -}}
    {{- range $key, $value := . -}}
      {{- $_ := set $labels $key (toString $value) -}}
    {{- end -}}
  {{- end -}}
  {{- toJson $labels -}}
{{- end -}}

{{/* The metadata of an object. Takes the same, and `name`, and optionally `namespace` and `annotations`. */}}
{{- define "raftctl.metadata" -}}
metadata:
  name: {{ quote .name }}
  namespace: {{ .namespace | default .root.Release.Namespace | quote }}
  labels: {{ set (include "raftctl.labels" . | fromJson) "app.kubernetes.io/managed-by" .root.Release.Service | toJson }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end -}}

{{/* Selects the nodes of a cluster. */}}
{{- define "raftctl.selector" -}}
{app: {{ quote .name }}, app.kubernetes.io/name: raftctl}
{{- end -}}

{{/* A quantity as a plain number, because Kubernetes rewrites 1.5Gi as 1536Mi. */}}
{{- define "raftctl.number" -}}
  {{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 -}}
  {{- $unit := get $units (regexFind "[mkKMGT]i?" (toString .)) | default 1 -}}
  {{- mulf (regexFind "[0-9.]+" (toString .)) $unit | printf "%.3f" -}}
{{- end -}}

{{/* Who else has set a `field` of the live StatefulSet `set`. Helm 4 applies on the server, which protects such fields. */}}
{{- define "raftctl.otherManager" -}}
  {{- $isServerSide := false -}}
  {{- $other := "" -}}
  {{- range (.set.metadata).managedFields -}}
    {{- if eq .manager "helm" -}}
      {{- $isServerSide = or $isServerSide (eq .operation "Apply") -}}
    {{- else if contains (printf "\"f:%s\"" $.field) (omit .fieldsV1 "f:status" | toJson) -}}
      {{- $other = .manager -}}
    {{- end -}}
  {{- end -}}
  {{- if and $isServerSide (not (hasPrefix "v3." .root.Capabilities.HelmVersion.Version)) -}}
    {{- $other -}}
  {{- end -}}
{{- end -}}
