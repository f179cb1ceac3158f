{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- /* The pod stays after the test, because `helm test --logs` reads it afterwards. */}}
{{- $annotations := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $env := include "raftctl.nodeEnv" . | fromYamlArray }}
{{ include "raftctl.hookPod" (dict "root" . "component" "test" "account" $cluster.account "annotations" $annotations "env" $env) }}
      command: {{ include "raftctl.command" (dict "root" . "option" "--test") }}
  volumes: {{- include "raftctl.volumes" . | nindent 4 }}
