# The raftctl cluster {cluster}. Its pods form it by themselves, and its members follow `replicas`.
# Clients connect to the Service {name}-client. See docs/deploy/kubernetes.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "{name}"
---
# A pod must tell a restart from a scale-down, and find volumes that have no pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "{name}"
rules:
  - {{apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: ["{name}"]}}
  - {{apiGroups: [""], resources: [pods], verbs: [get], resourceNames: {pods}}}
  - {{apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get], resourceNames: {claims}}}
  - {{apiGroups: [""], resources: [namespaces], verbs: [get]}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "{name}"
roleRef: {{apiGroup: rbac.authorization.k8s.io, kind: Role, name: "{name}"}}
subjects:
  - {{kind: ServiceAccount, name: "{name}"}}
---
{secret}apiVersion: v1
kind: ConfigMap
metadata:
  name: "{name}"
data:
  cluster.yaml: |
{file}---
apiVersion: v1
kind: Service
metadata:
  name: "{name}"
spec:
  clusterIP: None
  # Nodes must be able to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{app: "{name}"}}
  ports:
    - {{name: raft, port: {PORT}, protocol: UDP}}
    - {{name: http, port: {HTTP_PORT}, protocol: TCP}}
---
apiVersion: v1
kind: Service
metadata:
  name: "{name}-client"
spec:
  selector: {{app: "{name}"}}
  ports:
    - {{name: raft, port: {PORT}, protocol: UDP}}
{etcd_service}---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "{name}"
spec:
  # One at a time: a node must catch up before the next one is stopped.
  maxUnavailable: 1
  selector:
    matchLabels: {{app: "{name}"}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "{name}"
spec:
  serviceName: "{name}"
  replicas: {count}
  # After a full outage, no pod is ready until a majority runs, so they must start in parallel.
  podManagementPolicy: Parallel
  # DNS gives clients the former address of a pod for 30 seconds, so it must not become the leader sooner.
  minReadySeconds: 30
  selector:
    matchLabels: {{app: "{name}"}}
  template:
    metadata:
      labels: {{app: "{name}"}}
      # Other settings restart the pods.
      annotations: {{raftctl/settings: "{checksum}"}}
    spec:
      serviceAccountName: "{name}"
      # A pod stops within seconds, unless the majority needs it.
      terminationGracePeriodSeconds: 3600
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {{type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{app: "{name}"}}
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
{etcd_variables}          ports:
            - {{name: raft, containerPort: {PORT}, protocol: UDP}}
            - {{name: http, containerPort: {HTTP_PORT}, protocol: TCP}}
          # A node keeps all keys in memory, so raise this for much data.
          resources:
            requests: {{cpu: 100m, memory: 256Mi}}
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
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {{requests: {{storage: 10Gi}}}}
