{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- $service := .Values.service | default dict }}
apiVersion: v1
kind: Service
{{ include "raftctl.metadata" (dict "root" . "name" $cluster.name) }}
spec:
  clusterIP: None
  # Nodes must be able to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{ include "raftctl.selector" $cluster }}
  ports:
    # UDP must come first: when client-side `kubectl apply` adds one of these two ports, it keeps only the first.
    - {name: raft, port: 7101, protocol: UDP, targetPort: raft}
    - {name: raft-tcp, port: 7101, protocol: TCP, targetPort: raft-tcp}
    - {name: http, port: 7180, protocol: TCP, targetPort: http}
---
apiVersion: v1
kind: Service
{{ include "raftctl.metadata" (dict "root" . "name" (print $cluster.name "-client") "component" "client" "labels" $service.labels "annotations" $service.annotations) }}
spec:
  {{- range $key, $value := omit $service "labels" "annotations" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  selector: {{ include "raftctl.selector" $cluster }}
  ports:
    - {name: raft, port: 7101, protocol: UDP, targetPort: raft}
    - {name: raft-tcp, port: 7101, protocol: TCP, targetPort: raft-tcp}
    {{- with int $cluster.etcdPort }}
    {{- /* Clients of the chart 0.3.0 use this port, whatever the settings say. */}}
    - {name: etcd, port: 2379, protocol: TCP, targetPort: etcd}
    {{- if ne . 2379 }}
    - {name: etcd-{{ . }}, port: {{ . }}, protocol: TCP, targetPort: etcd}
    {{- end }}
    {{- end }}
