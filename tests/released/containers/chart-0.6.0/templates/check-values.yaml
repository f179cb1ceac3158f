{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- /* Refuses values that cannot work, where the schema cannot tell. This file creates no object. */}}
{{- $settings := $cluster.settings }}
{{- $_ := required "set image to an image with raftctl, such as registry.example/raftctl:0.6.0" .Values.image }}

{{- range $key, $size := pick .Values "memory" "storageSize" }}
  {{- if and $size (lt (include "raftctl.number" $size | float64) 64e6) }}
    {{- fail (printf "%s: use at least 64Mi, such as 512Mi or 20Gi" $key) }}
  {{- end }}
{{- end }}
{{- if and (eq (toString (.Values.serviceAccount).create) "false") (not (.Values.serviceAccount).name) }}
  {{- fail "serviceAccount.create is false, so set serviceAccount.name" }}
{{- end }}
{{- $type := (.Values.service).type | default "ClusterIP" }}
{{- range $key, $value := .Values.service }}
  {{- $needsBalancer := and (has $key (list "loadBalancerClass" "loadBalancerSourceRanges")) (ne $type "LoadBalancer") }}
  {{- if and $value (or $needsBalancer (and (eq $key "externalTrafficPolicy") (eq $type "ClusterIP"))) }}
    {{- fail (printf "Kubernetes refuses service.%s with the type %s" $key $type) }}
  {{- end }}
{{- end }}

{{- if or (has (int $cluster.etcdPort) (list 7101 7180)) (gt (int $cluster.etcdPort) 65535) }}
  {{- fail "`etcd` needs a port up to 65535 other than 7101 and 7180, such as 2379" }}
{{- end }}
{{- if contains "$" (toJson $settings.etcd_name) }}
  {{- fail "`etcd_name` must have no variable" }}
{{- end }}
{{- $clientCa := $settings.client_ca | default "off" | toString }}
{{- if not (or (eq $clientCa "off") (contains "-----BEGIN" $clientCa)) }}
  {{- fail "the pods have no file for `client_ca`; write the certificates themselves below `client_ca: |`, or use --set-file config.client_ca=FILE" }}
{{- end }}

{{- $backup := $settings.backup | default dict }}
{{- $store := $backup.to | default "off" | toString }}
{{- $needsCredentials := and (regexMatch "^(s3|gs|az):" $store) (not (contains "auth=role" $store)) }}
{{- if and (ne $store "off") (or (ne (toString $backup.encrypt) "false") $needsCredentials) (not .Values.backupSecret) }}
  {{- fail "the settings have `backup:`: create a Secret with `backup-key` and `backup-credentials`, and add --set backupSecret=NAME" }}
{{- end }}
{{- range $key, $address := dict "backup.to" $store "witness" (toString $settings.witness) }}
  {{- range regexFindAll "[?&](credentials|ca|cert|key)=[^&]*" $address -1 }}
    {{- if and (contains "://" $address) (not (regexMatch "^[^=]*=(/|%2[fF]|\\$)" .)) }}
      {{- fail (printf "%s: `%s=` needs a path that begins with `/`; the files of backupSecret are in /etc/raftctl" $key (regexFind "[a-z]+" .)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $secrets := include "raftctl.filledSecrets" . | fromJsonArray }}
{{- if gt (len $secrets) 100 }}
  {{- fail "clientSecrets and caSecrets may have at most 100 Secrets together" }}
{{- end }}
{{- $taken := list $cluster.peersSecret (print $cluster.name "-peers") .Values.backupSecret }}
{{- range $secrets }}
  {{- $value := empty .client | ternary "caSecrets" (print "clientSecrets." .client) }}
  {{- if and .client (not (kindIs "map" (get ($settings.clients | default dict) (toString .client)))) }}
    {{- fail (printf "%s: this client is not declared; add it to `clients` in the settings, such as `%s: {role: client}`" $value .client) }}
  {{- else if has .path $taken }}
    {{- fail (printf "%s: the Secret %s already has another use; choose another name" $value .path) }}
  {{- end }}
  {{- $taken = append $taken .path }}
{{- end }}
{{- with .Values.clientSecretTTL }}
  {{- $seconds := get (dict "s" 1 "m" 60 "h" 3600 "d" 86400) (trunc -1 .) | mul (regexFind "[0-9]+" .) }}
  {{- if or (lt $seconds 300) (gt $seconds (mul 365 86400)) }}
    {{- fail "clientSecretTTL must be from 5m to 365d" }}
  {{- end }}
{{- end }}
