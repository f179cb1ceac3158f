{{- /* The objects of `raftctl generate kubernetes`. tests/processes/chart.rs keeps the two equal. */ -}}
{{- $cluster := include "raftctl.cluster" . | fromJson -}}
{{- $name := $cluster.name -}}
{{- $secret := printf "%s-peers" $name -}}
{{- $labels := printf "app.kubernetes.io/name: raftctl, app.kubernetes.io/instance: %q" $name -}}
{{- $objectLabels := printf "%s, app.kubernetes.io/managed-by: %s" $labels .Release.Service -}}
{{- $start := list "raftctl" "node" "--data-dir=/data/node" "--config=/etc/raftctl/cluster.yaml" "--secret=/etc/raftctl/secret" -}}
{{- $options := ternary (list "--no-create") list (eq .Values.noCreate true) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
---
# A pod must tell a restart from a scale-down, and find volumes that have no pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
rules:
  # They name no objects, because Kustomize would not rename those here.
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get]}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims, namespaces], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "{{ $name }}"}
subjects:
  - {kind: ServiceAccount, name: "{{ $name }}"}
---
{{- if not (or .Values.existingSecret (lookup "v1" "Secret" .Release.Namespace $secret)) }}
# Whoever has this text can join the cluster. A hook is no part of the release, so neither an upgrade nor a rollback
# brings back a secret that was replaced.
apiVersion: v1
kind: Secret
metadata:
  name: "{{ $secret }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
stringData:
  secret: {{ randAlphaNum 64 | quote }}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
data:
  cluster.yaml: {{ quote .Values.clusterFile }}
---
apiVersion: v1
kind: Service
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
spec:
  clusterIP: None
  # Nodes must be able to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: "{{ $name }}", app.kubernetes.io/name: raftctl}
  ports:
    # UDP must come first: when client-side `kubectl apply` adds one of these two ports, it keeps only the first.
    - {name: raft, port: 7101, protocol: UDP, targetPort: raft}
    - {name: raft-tcp, port: 7101, protocol: TCP, targetPort: raft-tcp}
    - {name: http, port: 7180, protocol: TCP, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: "{{ $name }}-client"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: client}
spec:
  selector: {app: "{{ $name }}", app.kubernetes.io/name: raftctl}
  ports:
    - {name: raft, port: 7101, protocol: UDP, targetPort: raft}
    - {name: raft-tcp, port: 7101, protocol: TCP, targetPort: raft-tcp}
    {{- if $cluster.servesEtcd }}
    - {name: etcd, port: 2379, protocol: TCP, targetPort: etcd}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
spec:
  # One at a time: a node must catch up before the next one is stopped.
  maxUnavailable: 1
  selector:
    matchLabels: {app: "{{ $name }}", app.kubernetes.io/name: raftctl}
    matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: Exists}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "{{ $name }}"
  namespace: {{ quote .Release.Namespace }}
  labels: { {{ $objectLabels }}, app.kubernetes.io/component: node}
  annotations: {raftctl/chart: {{ quote .Chart.Name }} }
spec:
  serviceName: "{{ $name }}"
  replicas: {{ $cluster.count }}
  # After a full outage, no pod is ready until a majority runs, so they must start in parallel.
  podManagementPolicy: Parallel
  # DNS gives clients the former address of a pod for 30 seconds, so it must not become the leader sooner.
  minReadySeconds: 30
  # Kubernetes cannot change this selector in an existing StatefulSet.
  selector:
    matchLabels: {app: "{{ $name }}"}
  template:
    metadata:
      {{- $podLabels := printf "{app: %q, %s, app.kubernetes.io/component: node}" $name $labels | fromYaml }}
      labels: {{ merge $podLabels .Values.podLabels | toJson }}
      # Other settings restart the pods.
      annotations: {{ merge (dict "raftctl/settings" $cluster.checksum "raftctl/cluster" $name) .Values.podAnnotations | toJson }}
    spec:
      serviceAccountName: "{{ $name }}"
      # A pod stops within seconds, unless the majority needs it.
      terminationGracePeriodSeconds: 3600
      enableServiceLinks: false
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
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
      {{- if not .Values.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: "{{ $name }}"}
                  matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: Exists}]
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { {{ $labels }} }
      containers:
        - name: node
          image: {{ required "set image to an image with raftctl, such as registry.example/raftctl:0.3.0" .Values.image | quote }}
          # Otherwise a `latest` image is pulled at every start, even if the registry is down.
          imagePullPolicy: IfNotPresent
          command: {{ concat $start $options | toJson }}
          lifecycle:
            preStop:
              exec:
                command: {{ concat $start (list "--pre-stop") $options | toJson }}
          env:
            - {name: RAFTCTL_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: RAFTCTL_NODE_STATEFUL_SET, value: "{{ $name }}"}
            - {name: RAFTCTL_HOME, value: /tmp/home}
            - {name: RAFTCTL_CLUSTER, value: "{{ $name }}"}
            - {name: RAFTCTL_NODE_HTTP, value: "0.0.0.0:7180"}
            {{- if $cluster.servesEtcd }}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: RAFTCTL_NODE_ETCD, value: "0.0.0.0:2379"}
            - {name: RAFTCTL_NODE_ETCD_NAME, value: {{ join "," $cluster.etcdNames | quote }} }
            {{- else }}
            - {name: RAFTCTL_NODE_ETCD, value: "off"}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: raft, containerPort: 7101, protocol: UDP}
            - {name: raft-tcp, containerPort: 7101, protocol: TCP}
            - {name: http, containerPort: 7180, protocol: TCP}
            {{- if $cluster.servesEtcd }}
            - {name: etcd, containerPort: 2379, protocol: TCP}
            {{- end }}
          resources:
            requests: {cpu: {{ quote .Values.cpu }}, memory: {{ .Values.memory | default "256Mi" | trimSuffix "B" | quote }} }
            {{- with .Values.memory }}
            limits: {memory: {{ trimSuffix "B" . | quote }} }
            {{- end }}
          # A node without data first waits for its peers, and downloads a snapshot.
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 1, failureThreshold: 86400}
          livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, failureThreshold: 6, terminationGracePeriodSeconds: 30}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/raftctl, readOnly: true}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: config
          projected:
            sources:
              - configMap: {name: "{{ $name }}"}
              - secret: {name: {{ .Values.existingSecret | default $secret | quote }}, items: [{key: secret, path: secret}]}
              {{- with .Values.backupSecret }}
              - secret: {name: {{ quote . }} }
              {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ trimSuffix "B" .Values.storageSize | quote }} }}
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
