{{/* The cluster file, and what the objects need to know about it, as JSON. The pods check the rest of it. */}}
{{- define "raftctl.cluster" -}}
  {{- $text := .Values.clusterFile | default "" -}}
  {{- $file := fromYaml $text | default dict -}}
  {{- if $file.Error -}}
    {{- fail (printf "clusterFile is not the text of a cluster file; use --set-file clusterFile=FILE: %s" $file.Error) -}}
  {{- end -}}
  {{- $given := mergeOverwrite (deepCopy $file) (deepCopy (.Values.config | default dict)) -}}
  {{- /* As usual in Helm, null removes a key. It stays in `clients` and `prefixes`, whose absence would allow more. */ -}}
  {{- range $key, $section := .Values.config -}}
    {{- if kindIs "map" $section -}}
      {{- range $setting, $value := $section -}}
        {{- if kindIs "invalid" $value }}{{ $_ := unset (get $given $key) $setting }}{{ end -}}
      {{- end -}}
    {{- else if and (kindIs "invalid" $section) (ne $key "clients") -}}
      {{- $_ := unset $given $key -}}
    {{- end -}}
  {{- end -}}

  {{- $name := .Release.Name -}}
  {{- if .Values.fullnameOverride -}}
    {{- $name = .Values.fullnameOverride -}}
  {{- else if .Values.nameOverride -}}
    {{- $name = printf "%s-%s" $name .Values.nameOverride -}}
  {{- else if $given.cluster -}}
    {{- $name = $given.cluster -}}
  {{- else if contains "/charts/" .Template.BasePath -}}
    {{- $name = printf "%s-%s" $name (lower .Chart.Name | replace "_" "-") -}}
  {{- end -}}
  {{- $settings := mergeOverwrite (dict "cluster" $name "nodes" 3) $given -}}
  {{- /* Otherwise the last client would keep its access when it is deleted from the values. */ -}}
  {{- if not (or $file $settings.clients) }}{{ $_ := set $settings "clients" dict }}{{ end -}}
  {{- if ne (toJson $settings) (toJson $file) -}}
    {{- $text = printf "%s\n" (toYaml $settings) -}}
  {{- end -}}
  {{- range list $name $settings.cluster -}}
    {{- if not (and (kindIs "string" .) (regexMatch "^[a-z]([a-z0-9-]{0,36}[a-z0-9])?$" (toString .))) -}}
      {{- fail (printf "the name %v must have up to 38 of a-z, 0-9 and -, begin with a letter, and not end with -; set `cluster` or fullnameOverride, and put a name such as `on` in quotes" .) -}}
    {{- end -}}
  {{- end -}}

  {{- $count := $settings.nodes -}}
  {{- $nodes := list -}}
  {{- if kindIs "slice" $settings.nodes -}}
    {{- $count = len $settings.nodes -}}
    {{- $nodes = $settings.nodes -}}
  {{- end -}}
  {{- if not (regexMatch "^[1-9]$" (toString $count)) -}}
    {{- fail "`nodes` must be a number from 1 to 9 or a list of that many nodes, and no variable" -}}
  {{- end -}}

  {{- /* Changed settings restart the pods, but another number of equal nodes does not. */ -}}
  {{- $restarting := omit $settings "nodes" -}}
  {{- range $nodes -}}
    {{- if not (kindIs "map" .) -}}
      {{- fail "write each of the `nodes` as {name: NAME}" -}}
    {{- else if omit . "name" -}}
      {{- $restarting = $settings -}}
    {{- end -}}
  {{- end -}}
  {{- /*
  Kubernetes does not replace pods that wait for data, so `backup.to` and `backup.restore` change within their ConfigMap.
  A new variable does not, because an old pod may lack it.
  */ -}}
  {{- $backup := $settings.backup | default dict -}}
  {{- $variables := regexFindAll "\\$\\{?\\w+" (toString $backup.to) -1 -}}
  {{- $version := list (include "raftctl.image" .) (omit $restarting "backup") (omit $backup "to" "restore") $variables -}}

  {{- /* The Service has one port for all pods, so the first address decides. */ -}}
  {{- $etcdPort := 0 -}}
  {{- range prepend $nodes $settings -}}
    {{- if and (not $etcdPort) .etcd (ne (toString .etcd) "off") -}}
      {{- $etcdPort = regexFind ":[0-9]+$" (toString .etcd) | trimPrefix ":" | atoi | default 2379 -}}
    {{- end -}}
  {{- end -}}

  {{- dict "name" $name "text" $text "given" $given "settings" $settings "count" $count
      "checksum" (toJson $restarting | sha256sum | trunc 16)
      "configMap" (printf "%s-%s" $name (toJson $version | sha256sum | trunc 10))
      "account" ((.Values.serviceAccount).name | default $name)
      "peersSecret" (.Values.existingSecret | default (printf "%s-peers" $name))
      "etcdPort" $etcdPort | toJson -}}
{{- end -}}

{{/* The Secrets that the leader fills, as a JSON list. Those without `client` get only the CA certificate. */}}
{{- define "raftctl.filledSecrets" -}}
  {{- $cluster := include "raftctl.cluster" . | fromJson -}}
  {{- $secrets := list -}}
  {{- range $client, $secret := .Values.clientSecrets -}}
    {{- if eq (toJson $secret) "true" }}{{ $secret = dict }}{{ end -}}
    {{- if kindIs "map" $secret -}}
      {{- $secrets = append $secrets (merge (dict "client" $client) $secret (dict "name" (printf "%s-%s-identity" $cluster.name $client))) -}}
    {{- end -}}
  {{- end -}}
  {{- $secrets = concat $secrets (deepCopy (.Values.caSecrets | default list)) | default list -}}
  {{- range $secrets -}}
    {{- $_ := set . "namespace" (.namespace | default $.Release.Namespace) -}}
    {{- $_ = set . "path" (printf "%s/%s" .namespace .name | trimPrefix (printf "%s/" $.Release.Namespace)) -}}
  {{- end -}}
  {{- toJson $secrets -}}
{{- end -}}
