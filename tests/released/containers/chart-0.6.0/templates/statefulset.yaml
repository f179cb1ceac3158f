{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- $name := $cluster.name }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- /* A release of the chart 0.3.0 may have a variable twice. A patch that removes one of them removes both. */}}
{{- $variables := list }}
{{- with $set.spec }}
  {{- range (first .template.spec.containers).env }}{{ $variables = append $variables .name }}{{ end }}
{{- end }}
{{- $keepsDuplicates := ne (len $variables) (len (uniq $variables)) }}
{{- $annotations := dict "raftctl/chart" .Chart.Name }}
{{- with .Values.recover }}
  {{- /* People set raftctl/recover, and Helm 4 could not overwrite that afterwards. The pods read both. */}}
  {{- $_ := set $annotations "raftctl/recover-helm" . }}
{{- end }}
{{- with .Values.archive }}
  {{- $_ := set $annotations "raftctl/archive-helm" . }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
{{ include "raftctl.metadata" (dict "root" . "name" $name "annotations" $annotations) }}
spec:
  serviceName: {{ quote $name }}
  replicas: {{ $cluster.count }}
  # After a full outage, no pod is ready until a majority runs, so they must start in parallel.
  podManagementPolicy: Parallel
  # DNS gives clients the former address of a pod for 30 seconds, so it must not become the leader sooner.
  minReadySeconds: 30
  # Kubernetes cannot change this selector in an existing StatefulSet.
  selector:
    matchLabels: {app: {{ quote $name }} }
  template:
    metadata:
      labels: {{ set (include "raftctl.labels" (dict "root" . "labels" .Values.podLabels) | fromJson) "app" $name | toJson }}
      {{- $own := dict "raftctl/settings" $cluster.checksum "raftctl/config-map" $cluster.configMap "raftctl/cluster" $cluster.settings.cluster }}
      # Other settings restart the pods.
      annotations: {{ merge $own (.Values.podAnnotations | default dict) | toJson }}
    spec:
      serviceAccountName: {{ quote $cluster.account }}
      # A pod stops within seconds, unless the majority needs it.
      terminationGracePeriodSeconds: 3600
      {{- include "raftctl.podSpec" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: {{ quote $name }} }
                  matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: Exists}]
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- else }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: raftctl, app.kubernetes.io/instance: {{ quote $name }} }
      {{- end }}
      containers:
        - name: node
          {{- include "raftctl.container" . | nindent 10 }}
          command: {{ include "raftctl.command" (dict "root" .) }}
          lifecycle:
            preStop:
              exec:
                command: {{ include "raftctl.command" (dict "root" . "option" "--pre-stop") }}
          {{- $nodeName := fromYaml "{name: RAFTCTL_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}" }}
          {{- $env := prepend (include "raftctl.nodeEnv" . | fromYamlArray) $nodeName }}
          env: {{- include "raftctl.env" (dict "root" . "env" $env "keepsDuplicates" $keepsDuplicates) | nindent 12 }}
          ports:
            - {name: raft, containerPort: 7101, protocol: UDP}
            - {name: raft-tcp, containerPort: 7101, protocol: TCP}
            - {name: http, containerPort: 7180, protocol: TCP}
            {{- if $cluster.etcdPort }}
            - {name: etcd, containerPort: 2379, protocol: TCP}
            {{- end }}
          resources: {{ include "raftctl.resources" . }}
          # A node without data first waits for its peers, and downloads a snapshot.
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 1, failureThreshold: 86400}
          livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, failureThreshold: 6, terminationGracePeriodSeconds: 30}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/raftctl, readOnly: true}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "raftctl.volumes" . | nindent 8 }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  # Kubernetes cannot change this template either, so it gets no labels.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ trimSuffix "B" .Values.storageSize | quote }} }}
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
