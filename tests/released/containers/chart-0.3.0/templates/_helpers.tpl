{{/* What the objects need to know about the cluster file, as JSON. The pods check the rest of it. */}}
{{- define "raftctl.cluster" -}}
  {{- /* With a default, an upgrade that forgets the file would rename or shrink the cluster. */ -}}
  {{- $file := required "add --set-file clusterFile=FILE" .Values.clusterFile | fromYaml -}}
  {{- if $file.Error -}}
    {{- fail (printf "clusterFile is not the text of a cluster file; use --set-file clusterFile=FILE: %s" $file.Error) -}}
  {{- end -}}
  {{- if not (and (kindIs "string" $file.cluster) (regexMatch "^[a-z]([a-z0-9-]{0,36}[a-z0-9])?$" (toString $file.cluster))) -}}
    {{- fail "clusterFile: `cluster` must have up to 38 of a-z, 0-9 and -, begin with a letter, and not end with -; put a name such as `on` in quotes" -}}
  {{- end -}}

  {{- range $key, $size := pick .Values "memory" "storageSize" -}}
    {{- $mebibytes := get (dict "M" 1 "G" 1024 "T" 1048576) (regexFind "[MGT]" $size) | mulf (regexFind "[0-9.]+" $size) -}}
    {{- if and $size (lt $mebibytes 64.0) -}}
      {{- fail (printf "%s: use at least 64Mi, such as 512Mi or 20Gi" $key) -}}
    {{- end -}}
  {{- end -}}

  {{- $count := $file.nodes -}}
  {{- $entries := list -}}
  {{- if kindIs "slice" $file.nodes -}}
    {{- $count = len $file.nodes -}}
    {{- $entries = $file.nodes -}}
  {{- end -}}
  {{- if not (regexMatch "^[1-9]$" (toString $count)) -}}
    {{- fail "clusterFile: `nodes` must be a number from 1 to 9 or a list of that many nodes, and no variable" -}}
  {{- end -}}

  {{- /* Changed settings restart the pods, but another number of equal nodes does not. */ -}}
  {{- $settings := omit $file "nodes" -}}
  {{- range $entries -}}
    {{- if not (kindIs "map" .) -}}
      {{- fail "clusterFile: write each node as {name: NAME}" -}}
    {{- else if omit . "name" -}}
      {{- $settings = $file -}}
    {{- end -}}
  {{- end -}}

  {{- $servesEtcd := false -}}
  {{- range append $entries $file -}}
    {{- if and .etcd (ne (toString .etcd) "off") -}}
      {{- $servesEtcd = true -}}
    {{- end -}}
  {{- end -}}
  {{- $hosts := list -}}
  {{- range list "" ".$(NAMESPACE)" ".$(NAMESPACE).svc" ".$(NAMESPACE).svc.cluster.local" -}}
    {{- $hosts = append $hosts (printf "%s-client%s" $file.cluster .) -}}
  {{- end -}}
  {{- $ownHosts := $file.etcd_name | default list | join "," -}}
  {{- if contains "$" $ownHosts -}}
    {{- fail "clusterFile: `etcd_name` must have no variable" -}}
  {{- end -}}
  {{- $hosts = without (concat $hosts (list "localhost" "127.0.0.1") (regexSplit "[ ,]+" $ownHosts -1)) "" "off" -}}

  {{- $backup := $file.backup | default dict -}}
  {{- $store := $backup.to | default "off" | toString -}}
  {{- $needsSecret := or (ne (toString $backup.encrypt) "false") (hasPrefix "s3:" $store) -}}
  {{- if and (ne $store "off") $needsSecret (not .Values.backupSecret) -}}
    {{- fail "clusterFile has `backup:`: create a Secret with `backup-key` and `backup-credentials`, and add --set backupSecret=NAME" -}}
  {{- end -}}

  {{- $checksum := toJson $settings | sha256sum | trunc 16 -}}
  {{- dict "name" $file.cluster "count" $count "checksum" $checksum "servesEtcd" $servesEtcd "etcdNames" $hosts | toJson -}}
{{- end -}}
