{{- if .Release.IsUpgrade }}
{{- $name := (include "raftctl.cluster" . | fromJson).name }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- /* A parent chart may have this chart several times, under different aliases. */}}
  {{- $annotations := .metadata.annotations | default dict }}
  {{- $isOwn := and (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) (eq (get $annotations "raftctl/chart") $.Chart.Name) }}
  {{- if and $isOwn (ne .metadata.name $name) }}
    {{- fail (printf "clusterFile: this release runs the cluster %s, and `cluster: %s` would replace it with an empty one; use the right file, or install another release" .metadata.name $name) }}
  {{- end }}
{{- end }}
# All nodes share one ConfigMap, so none could restart with an invalid file. This pod tries the file and the image first.
apiVersion: v1
kind: Pod
metadata:
  name: "{{ $name }}-check"
  namespace: {{ quote .Release.Namespace }}
  # With the sidecar of a service mesh, the pod would never end.
  labels: {{ merge (dict "sidecar.istio.io/inject" "false") .Values.podLabels | toJson }}
  annotations:
    linkerd.io/inject: disabled
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    raftctl/file: {{ quote .Values.clusterFile }}
spec:
  restartPolicy: Never
  # The account may have the secrets for the registry.
  serviceAccountName: {{ empty (lookup "v1" "ServiceAccount" .Release.Namespace $name) | ternary "default" $name | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  {{- with .Values.affinity.nodeAffinity }}
  affinity: {nodeAffinity: {{ toJson . }} }
  {{- end }}
  securityContext:
    runAsNonRoot: true
    {{- if ne (toString .Values.user) "assigned" }}
    runAsUser: {{ int64 .Values.user }}
    {{- end }}
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: check
      image: {{ quote .Values.image }}
      imagePullPolicy: IfNotPresent
      command: [raftctl, config, view, --file, /etc/raftctl/cluster.yaml]
      env:
        - {name: RAFTCTL_NODE_NAME, value: "{{ $name }}-0"}
        - {name: RAFTCTL_HOME, value: /tmp/home}
        - {name: NAMESPACE, value: {{ quote .Release.Namespace }} }
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      resources: {requests: {cpu: 10m, memory: 128Mi}, limits: {memory: 128Mi}}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts:
        - {name: config, mountPath: /etc/raftctl, readOnly: true}
  volumes:
    - name: config
      downwardAPI:
        items: [{path: cluster.yaml, fieldRef: {fieldPath: "metadata.annotations['raftctl/file']"}}]
{{- end }}
