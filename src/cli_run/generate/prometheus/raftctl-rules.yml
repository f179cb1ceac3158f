# Alerts for all raftctl clusters that this Prometheus watches.
groups:
  - name: raftctl
    interval: 15s
    rules:
      # The clusters that should exist. Discovered targets vanish with their pods, so those clusters are remembered for
      # a day. The targets of `raftctl generate prometheus` have a node and no namespace, and stay while they are down.
      - record: cluster:raftctl_expected:count
        expr: >-
          count(raftctl_leader_known{cluster!=""}
          or up{job="raftctl",cluster!=""}
          or max_over_time(raftctl_leader_known{cluster!="",namespace!=""}[1d])
          or max_over_time(raftctl_leader_known{cluster!="",node=""}[1d])) by (cluster, namespace)

      # The leader alone says whether the cluster accepts writes.
      - alert: RaftctlNoWrites
        expr: max(raftctl_takes_writes or 0 * cluster:raftctl_expected:count) by (cluster, namespace) < 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} does not accept writes"
          description: "A majority of its voters is down or cut off, or the leader's disk is full. See: raftctl status --cluster {{ $labels.cluster }}"

      - alert: RaftctlNoLeader
        expr: raftctl_leader_known < 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} has no leader"
          description: "It is cut off from the others, or a majority of the voters is. See: raftctl status --cluster {{ $labels.cluster }}"

      # In a job with another name, only its earlier metrics show that a target is a node.
      - alert: RaftctlNodeDown
        expr: up{job="raftctl"} < 1 or (max_over_time(raftctl_leader_known{job!="raftctl"}[1d]) and on (job, instance, namespace, pod) up < 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} is down"
          description: "Prometheus cannot read its metrics. See: raftctl status --cluster {{ $labels.cluster }}"

      # A pod that cannot be scheduled is no target, so only its leader reports it.
      - alert: RaftctlVoterMissing
        expr: max(raftctl_voter_keeps_up{namespace!=""}) by (cluster, namespace, member) < 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} is missing or does not keep up"
          description: "Check whether its pod runs. See: raftctl status --cluster {{ $labels.cluster }}"

      # One or two voters never tolerate a failure.
      - alert: RaftctlNoFailureTolerance
        expr: max(raftctl_can_lose_voters) by (cluster, namespace) < 1 and count(raftctl_voter_keeps_up) by (cluster, namespace) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} tolerates no more failures"
          description: "If one more voter fails, writes stop. To find the voter that does not keep up, see: raftctl status --cluster {{ $labels.cluster }}"

      - alert: RaftctlBackupStalled
        expr: max(raftctl_backup_enabled) by (cluster, namespace) > 0 unless max(raftctl_backup_complete_timestamp_seconds) by (cluster, namespace) > time() - 180
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} is stalled"
          description: "New writes do not reach the archive. For the cause, see: raftctl status --cluster {{ $labels.cluster }}"

      - alert: RaftctlWorksAlone
        expr: raftctl_works_alone > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} works alone"
          description: "New writes are only on its disk. Bring the other voter back, or replace it. See: raftctl status --cluster {{ $labels.cluster }}"

      # Compared over time, since a fast cluster commits many entries between two scrapes.
      - alert: RaftctlFarBehind
        expr: max(raftctl_commit_index offset 1m) by (cluster, namespace) - on (cluster, namespace) group_right raftctl_applied_index > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} is more than a minute behind"
          description: "It has not applied {{ $value }} entries that were committed a minute ago. Its disk, network or CPU may be too slow. See: raftctl status --cluster {{ $labels.cluster }}"

      - alert: RaftctlSlowDisk
        expr: histogram_quantile(0.99, rate(raftctl_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} syncs slowly: {{ $value | humanizeDuration }}"
          description: "Every write waits for the disks of a majority, and slow ones can cause elections. Compare the nodes: raftctl top --cluster {{ $labels.cluster }}"

      # E0707 is about the node or the CA, and the times tell which.
      - alert: RaftctlCertificateExpires
        expr: raftctl_certificate_expiry_timestamp_seconds - time() < 30 * 86400 and ignoring(code) raftctl_problem{code="E0707"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} expires in {{ $value | humanizeDuration }}"
          description: "The automatic renewal failed, or an external CA has to sign. See: raftctl cert show --cluster {{ $labels.cluster }}"

      - alert: RaftctlAuthorityExpires
        expr: min(raftctl_authority_expiry_timestamp_seconds) by (cluster, namespace) - time() < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The CA of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} expires in {{ $value | humanizeDuration }}"
          description: "After that, no node or client can connect. Replace it: raftctl cert rotate --ca --cluster {{ $labels.cluster }}"

      # Compared with the clock of Prometheus.
      - alert: RaftctlClockWrong
        expr: abs(raftctl_clock_timestamp_seconds - timestamp(raftctl_clock_timestamp_seconds)) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} and of Prometheus differ by {{ $value | humanizeDuration }}"
          description: "With a difference of some minutes, nodes reject new certificates. Synchronise the clock, then run: raftctl status --cluster {{ $labels.cluster }}"

      - alert: RaftctlBackupMissing
        expr: raftctl_backup_enabled < 1 and on (cluster, namespace) raftctl_backup_enabled > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} lacks the backup settings of the others"
          description: "The backup stops while it leads. See: raftctl status --cluster {{ $labels.cluster }}"

      # An upgrade restarts each node twice.
      - alert: RaftctlRestarting
        expr: changes(raftctl_process_start_timestamp_seconds[30m]) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.node $labels.instance }} of {{ $labels.cluster }}{{ with $labels.namespace }} in {{ . }}{{ end }} keeps restarting"
          description: "Its log has the cause. See also: raftctl status --cluster {{ $labels.cluster }}"
