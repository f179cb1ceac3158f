# The raftctl cluster {cluster}. Its pods form it by themselves, and its members follow `replicas`.
# Clients connect to the Service {name}-client. See docs/deploy/kubernetes.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
---
# A pod must tell a restart from a scale-down, find volumes that have no pod, and read the newest cluster file.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
rules:
  # They name no objects, because Kustomize would not rename those here.
  - {{apiGroups: [apps], resources: [statefulsets], verbs: [get]}}
  - {{apiGroups: [""], resources: [pods, persistentvolumeclaims, namespaces, configmaps], verbs: [get]}}
{secrets_rule}---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
roleRef: {{apiGroup: rbac.authorization.k8s.io, kind: Role, name: "{name}"}}
subjects:
  - {{kind: ServiceAccount, name: "{name}"}}
---
{secret}{client_secrets}apiVersion: v1
kind: ConfigMap
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
data:
  cluster.yaml: |
{file}---
apiVersion: v1
kind: Service
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
spec:
  clusterIP: None
  # Nodes must be able to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{app: "{name}"}}
  ports:
    # UDP must come first: when client-side `kubectl apply` adds one of these two ports, it keeps only the first.
    - {{name: raft, port: {PORT}, protocol: UDP, targetPort: raft}}
    - {{name: raft-tcp, port: {PORT}, protocol: TCP, targetPort: raft-tcp}}
    - {{name: http, port: {HTTP_PORT}, protocol: TCP, targetPort: http}}
---
apiVersion: v1
kind: Service
metadata:
  name: "{name}-client"
  labels: {{{labels}, app.kubernetes.io/component: client}}
spec:
  selector: {{app: "{name}"}}
  ports:
    # Named target ports keep out the pods of an application that has the same label.
    - {{name: raft, port: {PORT}, protocol: UDP, targetPort: raft}}
    - {{name: raft-tcp, port: {PORT}, protocol: TCP, targetPort: raft-tcp}}
{etcd_service}---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
spec:
  # One at a time: a node must catch up before the next one is stopped.
  maxUnavailable: 1
  selector:
    matchLabels: {{app: "{name}"}}
    matchExpressions: [{{key: statefulset.kubernetes.io/pod-name, operator: Exists}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "{name}"
  labels: {{{labels}, app.kubernetes.io/component: node}}
spec:
  serviceName: "{name}"
  replicas: {count}
  # After a full outage, no pod is ready until a majority runs, so they must start in parallel.
  podManagementPolicy: Parallel
  # DNS gives clients the former address of a pod for 30 seconds, so it must not become the leader sooner.
  minReadySeconds: 30
  # Kubernetes cannot change this selector in an existing StatefulSet.
  selector:
    matchLabels: {{app: "{name}"}}
  template:
    metadata:
      labels: {{app: "{name}", {labels}, app.kubernetes.io/component: node}}
      # Other settings restart the pods.
      annotations: {{raftctl/settings: "{checksum}", raftctl/cluster: "{cluster}"}}
    spec:
      serviceAccountName: "{name}"
      # A pod stops within seconds, unless the majority needs it.
      terminationGracePeriodSeconds: 3600
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
{user}        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {{type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{app: "{name}"}}
                  matchExpressions: [{{key: statefulset.kubernetes.io/pod-name, operator: Exists}}]
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{{labels}}}
      containers:
        - name: node
          image: {image}
          # Otherwise a `latest` image is pulled at every start, even if the registry is down.
          imagePullPolicy: IfNotPresent
          command: {command}
          lifecycle:
            preStop:
              exec:
                command: {pre_stop}
          env:
            - {{name: RAFTCTL_NODE_NAME, valueFrom: {{fieldRef: {{fieldPath: metadata.name}}}}}}
            - {{name: RAFTCTL_NODE_STATEFUL_SET, value: "{name}"}}
            - {{name: RAFTCTL_HOME, value: /tmp/home}}
            - {{name: RAFTCTL_CLUSTER, value: "{cluster}"}}
            - {{name: RAFTCTL_NODE_HTTP, value: "0.0.0.0:{HTTP_PORT}"}}
{variables}          ports:
            - {{name: raft, containerPort: {PORT}, protocol: UDP}}
            - {{name: raft-tcp, containerPort: {PORT}, protocol: TCP}}
            - {{name: http, containerPort: {HTTP_PORT}, protocol: TCP}}
{etcd_port}          resources: {resources}
          # A node without data first waits for its peers, and downloads a snapshot.
          startupProbe: {{httpGet: {{path: /healthz, port: http}}, periodSeconds: 1, failureThreshold: 86400}}
          livenessProbe: {{httpGet: {{path: /healthz, port: http}}, periodSeconds: 10, failureThreshold: 6, terminationGracePeriodSeconds: 30}}
          readinessProbe: {{httpGet: {{path: /readyz, port: http}}, periodSeconds: 2}}
          securityContext: {{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {{drop: [ALL]}}}}
          volumeMounts:
            - {{name: data, mountPath: /data}}
            - {{name: tmp, mountPath: /tmp}}
            - {{name: config, mountPath: /etc/raftctl, readOnly: true}}
      volumes:
        - {{name: tmp, emptyDir: {{}}}}
        - name: config
          projected:
            sources:
              - configMap: {{name: "{name}"}}
              - secret: {{name: {secret_name}, items: [{{key: secret, path: secret}}]}}
{backup_secret}  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {claim}
