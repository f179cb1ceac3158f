{{/* What the nodes share with the pods of the hooks. */}}

{{- define "raftctl.image" -}}
  {{- $image := .Values.image | default "" -}}
  {{- $registry := (.Values.global).imageRegistry -}}
  {{- if and $registry (not (regexMatch "^([^/]*[.:][^/]*|localhost)/" $image)) -}}
    {{- $image = printf "%s/%s" (trimSuffix "/" $registry) $image -}}
  {{- end -}}
  {{- $image -}}
{{- end -}}

{{/* The version in the tag of an image, such as 0.5.0 for raftctl:v0.5.0-arm64; empty for others, such as 2027.01.05.
The tag of an image with another name is the version of the user's application. */}}
{{- define "raftctl.versionOf" -}}
  {{- regexFind "^raftctl:v?(0|[1-9][0-9]{0,2})(\\.(0|[1-9][0-9]{0,2})){2}\\b" (regexReplaceAll "^.*/|@.*$" . "") | trimPrefix "raftctl:" | trimPrefix "v" -}}
{{- end -}}

{{- define "raftctl.podSpec" -}}
enableServiceLinks: false
{{- $pullSecrets := .Values.imagePullSecrets | default list }}
{{- range (.Values.global).imagePullSecrets }}
  {{- $pullSecrets = append $pullSecrets (kindIs "string" . | ternary (dict "name" .) .) }}
{{- end }}
{{- range $key, $value := set (pick .Values "nodeSelector" "tolerations") "imagePullSecrets" (uniq $pullSecrets) }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- if ne (toString .Values.user) "assigned" }}
  runAsUser: {{ int64 .Values.user }}
  runAsGroup: {{ int64 .Values.user }}
  fsGroup: {{ int64 .Values.user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end -}}

{{- define "raftctl.container" -}}
image: {{ include "raftctl.image" . | quote }}
# Otherwise a `latest` image is pulled at every start, even if the registry is down.
imagePullPolicy: IfNotPresent
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end -}}

{{/* The command of a node. Takes `root`, and optionally one further `option`. */}}
{{- define "raftctl.command" -}}
  {{- list "raftctl" "node" "--data-dir=/data/node" "--config=/etc/raftctl/cluster.yaml" "--secret=/etc/raftctl/secret"
      .option (and .root.Values.noCreate "--no-create") | compact | toJson -}}
{{- end -}}

{{- define "raftctl.volumes" -}}
{{- $cluster := include "raftctl.cluster" . | fromJson -}}
- {name: tmp, emptyDir: {}}
- name: config
  projected:
    sources:
      # The second file replaces the first, as long as its ConfigMap exists.
      - configMap: {name: {{ quote $cluster.name }} }
      - configMap: {name: {{ quote $cluster.configMap }}, optional: true}
      - secret: {name: {{ quote $cluster.peersSecret }}, items: [{key: secret, path: secret}]}
      {{- with .Values.backupSecret }}
      - secret: {name: {{ quote . }} }
      {{- end }}
{{- end -}}

{{/* The variables of a node, without its name. */}}
{{- define "raftctl.nodeEnv" -}}
{{- $cluster := include "raftctl.cluster" . | fromJson -}}
- {name: RAFTCTL_NODE_STATEFUL_SET, value: {{ quote $cluster.name }} }
- {name: RAFTCTL_HOME, value: /tmp/home}
- {name: RAFTCTL_CLUSTER, value: {{ quote $cluster.settings.cluster }} }
- {name: RAFTCTL_NODE_HTTP, value: "0.0.0.0:7180"}
{{- if $cluster.etcdPort }}
  {{- $namespace := "$(NAMESPACE)" }}
  {{- range .Values.extraEnv }}
    {{- if eq .name "NAMESPACE" }}{{ $namespace = $.Release.Namespace }}{{ end }}
  {{- end }}
  {{- $service := printf "%s-client.%s" $cluster.name $namespace }}
  {{- $hosts := list (print $cluster.name "-client") $service (print $service ".svc") (print $service ".svc.cluster.local") "localhost" "127.0.0.1" }}
  {{- $ownHosts := regexSplit "[ ,]+" ($cluster.settings.etcd_name | default list | join ",") -1 }}
- {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
- {name: RAFTCTL_NODE_ETCD, value: "0.0.0.0:2379"}
- {name: RAFTCTL_NODE_ETCD_NAME, value: {{ without (concat $hosts $ownHosts) "" "off" | join "," | quote }} }
{{- else }}
- {name: RAFTCTL_NODE_ETCD, value: "off"}
{{- end }}
{{- $identities := list }}
{{- $authorities := list }}
{{- range include "raftctl.filledSecrets" . | fromJsonArray }}
  {{- if .client }}
    {{- $identities = append $identities (printf "%s=%s" .client .path) }}
  {{- else }}
    {{- $authorities = append $authorities .path }}
  {{- end }}
{{- end }}
{{- with $identities }}
- {name: RAFTCTL_NODE_CLIENT_SECRET, value: {{ join "," . | quote }} }
{{- with $.Values.clientSecretTTL }}
- {name: RAFTCTL_NODE_CLIENT_SECRET_TTL, value: {{ quote . }} }
{{- end }}
{{- end }}
{{- with $authorities }}
- {name: RAFTCTL_NODE_CA_SECRET, value: {{ join "," . | quote }} }
{{- end }}
{{- end -}}

{{/* The variables `env`, then `extraEnv`. Only the last of each name stays, because Helm 4 refuses duplicates. */}}
{{- define "raftctl.env" -}}
  {{- $env := list -}}
  {{- $seen := list -}}
  {{- range concat .env (.root.Values.extraEnv | default list) | reverse -}}
    {{- if or $.keepsDuplicates (not (has .name $seen)) -}}
      {{- $env = prepend $env . -}}
      {{- $seen = append $seen .name -}}
    {{- end -}}
  {{- end -}}
  {{- toYaml $env -}}
{{- end -}}

{{/* `resources` over `cpu` and `memory`. A request that is not given there never exceeds its limit. */}}
{{- define "raftctl.resources" -}}
  {{- $resources := deepCopy (.Values.resources | default dict) -}}
  {{- with .Values.memory -}}
    {{- $resources = merge $resources (dict "limits" (dict "memory" (trimSuffix "B" .))) -}}
  {{- end -}}
  {{- $cpu := .Values.cpu -}}
  {{- with ($resources.limits).cpu -}}
    {{- $cpu = lt (include "raftctl.number" . | float64) (include "raftctl.number" $cpu | float64) | ternary . $cpu -}}
  {{- end -}}
  {{- $requests := dict "cpu" (toString $cpu) "memory" (($resources.limits).memory | default "256Mi") -}}
  {{- mergeOverwrite (dict "requests" $requests) $resources | toJson -}}
{{- end -}}

{{/* A hook's pod, up to the middle of its container. Takes `root`, `component`, `account`, `annotations` and `env`. */}}
{{- define "raftctl.hookPod" -}}
{{- $values := .root.Values -}}
{{- $name := (include "raftctl.cluster" .root | fromJson).name -}}
{{- $labels := include "raftctl.labels" (dict "root" .root "component" .component "labels" $values.podLabels) | fromJson -}}
{{- /* With this label, the Services would take the pod for a node. */ -}}
{{- if eq (get $labels "app") $name }}{{ $labels = omit $labels "app" }}{{ end -}}
apiVersion: v1
kind: Pod
metadata:
  name: "{{ $name }}-{{ .component }}"
  namespace: {{ quote .root.Release.Namespace }}
  # With the sidecar of a service mesh, the pod would never end.
  labels: {{ set $labels "sidecar.istio.io/inject" "false" | toJson }}
  annotations: {{ set .annotations "linkerd.io/inject" "disabled" | toJson }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ quote .account }}
  {{- include "raftctl.podSpec" .root | nindent 2 }}
  {{- with ($values.affinity).nodeAffinity }}
  affinity: {nodeAffinity: {{ toJson . }} }
  {{- end }}
  containers:
    - name: {{ .component }}
      {{- include "raftctl.container" .root | nindent 6 }}
      {{- $env := prepend .env (dict "name" "RAFTCTL_NODE_NAME" "value" (print $name "-0")) }}
      env: {{- include "raftctl.env" (dict "root" .root "env" $env) | nindent 8 }}
      {{- if $values.hookResources }}
      resources: {{ toJson $values.hookResources }}
      {{- else if $values.resources }}
      resources: {{ include "raftctl.resources" .root }}
      {{- else }}
      resources: {requests: {cpu: 10m, memory: 128Mi}, limits: {memory: 128Mi}}
      {{- end }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: config, mountPath: /etc/raftctl, readOnly: true}
{{- end -}}
