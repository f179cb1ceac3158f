# Beside the files of `raftctl generate prometheus`: promtool test rules raftctl-rules-test.yml
rule_files:
  - raftctl-rules.yml
evaluation_interval: 15s
tests:
  - name: Nothing fires while a quick, a small and an older cluster are well, one node restarts after the other, and clocks differ a little
    interval: 5s
    input_series:
      # 250,000 entries are committed between two scrapes, and n3 is scraped when the others are ahead.
      - {series: 'raftctl_commit_index{cluster="web",node="n1"}', values: "250000+250000x240"}
      - {series: 'raftctl_applied_index{cluster="web",node="n1"}', values: "250000+250000x240"}
      - {series: 'raftctl_applied_index{cluster="web",node="n3"}', values: "0+250000x240"}
      # n1 leads, restarts after a minute and is behind for a moment; n2 leads from then on.
      - {series: 'up{job="raftctl",cluster="web",node="n1"}', values: "1x12 0x3 1x225"}
      - {series: 'up{job="raftctl",cluster="web",node="n2"}', values: "1x240"}
      - {series: 'up{job="raftctl",cluster="web",node="n3"}', values: "1x240"}
      - {series: 'raftctl_leader_known{job="raftctl",cluster="web",node="n1"}', values: "1x12 stale _x3 0 1x223"}
      - {series: 'raftctl_leader_known{job="raftctl",cluster="web",node="n2"}', values: "1x12 0 1x227"}
      - {series: 'raftctl_takes_writes{job="raftctl",cluster="web",node="n1"}', values: "1x12 stale"}
      - {series: 'raftctl_takes_writes{job="raftctl",cluster="web",node="n2"}', values: "_x17 1x222"}
      - {series: 'raftctl_can_lose_voters{cluster="web",node="n1"}', values: "1x12 stale"}
      - {series: 'raftctl_can_lose_voters{cluster="web",node="n2"}', values: "_x14 0x12 1x214"}
      - {series: 'raftctl_voter_keeps_up{cluster="web",node="n2",member="n1"}', values: "_x14 0x12 1x214"}
      - {series: 'raftctl_voter_keeps_up{cluster="web",node="n2",member="n2"}', values: "_x14 1x226"}
      - {series: 'raftctl_voter_keeps_up{cluster="web",node="n2",member="n3"}', values: "_x14 1x226"}
      - {series: 'raftctl_problem{cluster="web",node="n2",code="E0702"}', values: "_x14 1x12 stale"}
      - {series: 'raftctl_clock_timestamp_seconds{cluster="web",node="n2"}', values: "3+5x240"}
      # One node never tolerates a failure, and has other indexes.
      - {series: 'up{job="raftctl",cluster="shop",node="n1"}', values: "1x240"}
      - {series: 'raftctl_takes_writes{job="raftctl",cluster="shop",node="n1"}', values: "1x240"}
      - {series: 'raftctl_can_lose_voters{cluster="shop",node="n1"}', values: "0x240"}
      - {series: 'raftctl_voter_keeps_up{cluster="shop",node="n1",member="n1"}', values: "1x240"}
      - {series: 'raftctl_commit_index{cluster="shop",node="n1"}', values: "7x240"}
      - {series: 'raftctl_applied_index{cluster="shop",node="n1"}', values: "7x240"}
      # Older nodes do not name their cluster, and neither does a scrape configuration that was written by hand.
      - {series: 'up{job="raftctl",instance="old:1"}', values: "1x240"}
      - {series: 'raftctl_leader_known{job="raftctl",instance="old:1"}', values: "1x240"}
      - {series: 'raftctl_leader_known{job="raftctl",instance="old:2"}', values: "1x240"}
      - {series: 'raftctl_takes_writes{job="raftctl",instance="new:3",cluster="old"}', values: "1x240"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}

  - name: A cluster that loses its majority, and one that is gone, take no writes, whatever the others do
    interval: 5s
    input_series:
      - {series: 'raftctl_takes_writes{job="raftctl",cluster="shop",instance="shop:1"}', values: "1x80"}
      - {series: 'raftctl_takes_writes{job="raftctl",cluster="web",instance="web:1"}', values: "1x5 stale"}
      - {series: 'raftctl_leader_known{job="raftctl",cluster="web",instance="web:3"}', values: "1x5 0x75"}
      # The leader is there, and its disk is full.
      - {series: 'raftctl_takes_writes{job="raftctl",cluster="full",instance="full:1"}', values: "0x80"}
      - {series: 'raftctl_problem{job="raftctl",cluster="full",instance="full:1",code="E0713"}', values: "1x80"}
      - {series: 'up{job="raftctl",cluster="gone",instance="gone:1",node="n1"}', values: "0x80"}
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftctlNoWrites
        exp_alerts:
          - exp_labels: {severity: critical, cluster: full}
            exp_annotations:
              summary: full does not accept writes
              description: "A majority of its voters is down or cut off, or the leader's disk is full. See: raftctl status --cluster full"
          - exp_labels: {severity: critical, cluster: gone}
            exp_annotations:
              summary: gone does not accept writes
              description: "A majority of its voters is down or cut off, or the leader's disk is full. See: raftctl status --cluster gone"
          - exp_labels: {severity: critical, cluster: web}
            exp_annotations:
              summary: web does not accept writes
              description: "A majority of its voters is down or cut off, or the leader's disk is full. See: raftctl status --cluster web"
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"}) by (alertname, cluster, node, instance)'
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="RaftctlNoWrites",cluster="full"}', value: 1}
          - {labels: '{alertname="RaftctlNoWrites",cluster="gone"}', value: 1}
          - {labels: '{alertname="RaftctlNoWrites",cluster="web"}', value: 1}
          - {labels: '{alertname="RaftctlNoLeader",cluster="web",instance="web:3"}', value: 1}
          - {labels: '{alertname="RaftctlDiskFull",cluster="full",instance="full:1"}', value: 1}
          - {labels: '{alertname="RaftctlNodeDown",cluster="gone",instance="gone:1",node="n1"}', value: 1}

  - name: Everything else that goes wrong for a while is told of the node that it concerns
    interval: 15s
    input_series:
      - {series: 'raftctl_can_lose_voters{cluster="web",node="n1"}', values: "0x320"}
      - {series: 'raftctl_voter_keeps_up{cluster="web",node="n1",member="n1"}', values: "1x320"}
      - {series: 'raftctl_voter_keeps_up{cluster="web",node="n1",member="n2"}', values: "1x320"}
      - {series: 'raftctl_voter_keeps_up{cluster="web",node="n1",member="n3"}', values: "0x320"}
      - {series: 'raftctl_commit_index{cluster="web",node="n1"}', values: "1000+100x320"}
      - {series: 'raftctl_applied_index{cluster="web",node="n1"}', values: "1000+100x320"}
      - {series: 'raftctl_applied_index{cluster="web",node="n3"}', values: "0+100x320"}
      - {series: 'raftctl_problem{cluster="web",node="n1",code="E0709"}', values: "1x320"}
      - {series: 'raftctl_problem{cluster="web",node="n2",code="E0623"}', values: "1x320"}
      # Other alerts tell of a silent member.
      - {series: 'raftctl_problem{cluster="web",node="n1",code="E0702"}', values: "1x320"}
      - {series: 'raftctl_problem{cluster="web",node="n3",code="E0712"}', values: "1x320"}
      - {series: 'raftctl_sync_duration_seconds_bucket{cluster="web",node="n3",le="0.1"}', values: "0+10x320"}
      - {series: 'raftctl_sync_duration_seconds_bucket{cluster="web",node="n3",le="0.5"}', values: "0+20x320"}
      - {series: 'raftctl_sync_duration_seconds_bucket{cluster="web",node="n3",le="+Inf"}', values: "0+20x320"}
      - {series: 'raftctl_problem{cluster="web",node="n2",code="E0707"}', values: "1x320"}
      - {series: 'raftctl_certificate_expiry_timestamp_seconds{cluster="web",node="n2"}', values: "864000x320"}
      - {series: 'raftctl_certificate_expiry_timestamp_seconds{cluster="web",node="n1"}', values: "2592000x320"}
      - {series: 'raftctl_authority_expiry_timestamp_seconds{cluster="web",node="n1"}', values: "2000000x320"}
      - {series: 'raftctl_clock_timestamp_seconds{cluster="web",node="n3"}', values: "-60+15x320"}
    alert_rule_test:
      - eval_time: 75m
        alertname: RaftctlFarBehind
        exp_alerts:
          - exp_labels: {severity: warning, cluster: web, node: n3}
            exp_annotations:
              summary: n3 of web is more than a minute behind
              description: "It has not applied 600 entries that were committed a minute ago. Its disk, network or CPU may be too slow. See: raftctl status --cluster web"
      - eval_time: 75m
        alertname: RaftctlClockWrong
        exp_alerts:
          - exp_labels: {severity: warning, cluster: web, node: n3}
            exp_annotations:
              summary: The clocks of n3 of web and of Prometheus differ by 1m 0s
              description: "With a difference of some minutes, nodes reject new certificates. Synchronise the clock, then run: raftctl status --cluster web"
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"}) by (alertname, node, code)'
        eval_time: 75m
        exp_samples:
          - {labels: '{alertname="RaftctlNoFailureTolerance"}', value: 1}
          - {labels: '{alertname="RaftctlFarBehind",node="n3"}', value: 1}
          - {labels: '{alertname="RaftctlDiskLow",node="n1",code="E0709"}', value: 1}
          - {labels: '{alertname="RaftctlSlowDisk",node="n3"}', value: 1}
          - {labels: '{alertname="RaftctlOpenFiles",node="n2",code="E0623"}', value: 1}
          - {labels: '{alertname="RaftctlCertificateExpires",node="n2"}', value: 1}
          - {labels: '{alertname="RaftctlAuthorityExpires"}', value: 1}
          - {labels: '{alertname="RaftctlClockWrong",node="n3"}', value: 1}
          - {labels: '{alertname="RaftctlProblem",node="n3",code="E0712"}', value: 1}

  - name: A pair loses its witness, and another one a voter, each first for a moment and then for good
    interval: 1m
    input_series:
      - {series: 'raftctl_problem{cluster="web",node="n2",code="E0737"}', values: "1x2 stale _x6 1x10"}
      - {series: 'raftctl_works_alone{cluster="web",node="n2"}', values: "0x20"}
      - {series: 'raftctl_works_alone{cluster="shop",node="n1"}', values: "1x2 0x6 1x10"}
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertstate="firing"}[12m])'
        eval_time: 12m
        exp_samples: []
      - expr: 'count(ALERTS{alertstate="firing"}) by (alertname, cluster, node)'
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="RaftctlWitnessUnusable",cluster="web",node="n2"}', value: 1}
          - {labels: '{alertname="RaftctlWorksAlone",cluster="shop",node="n1"}', value: 1}

  - name: Discovered pods of the same cluster name vanish, crash and stay pending in different namespaces
    interval: 1m
    input_series:
      - {series: 'raftctl_takes_writes{job="pods",cluster="db",namespace="staging",pod="db-0"}', values: "1x130"}
      - {series: 'raftctl_leader_known{job="pods",cluster="db",namespace="staging",pod="db-0"}', values: "1x130"}
      - {series: 'raftctl_commit_index{job="pods",cluster="db",namespace="staging",pod="db-0"}', values: "900x130"}
      - {series: 'raftctl_voter_keeps_up{job="pods",cluster="db",namespace="staging",member="db-4"}', values: "0x130"}
      - {series: 'raftctl_leader_known{job="pods",cluster="db",namespace="staging",pod="db-1"}', values: "1x2 stale"}
      - {series: 'up{job="pods",namespace="staging",pod="db-1"}', values: "1x2 0x128"}
      - {series: 'up{job="pods",namespace="staging",pod="application"}', values: "0x130"}
      - {series: 'raftctl_applied_index{job="pods",cluster="db",namespace="small",pod="db-0"}', values: "7x130"}
      - {series: 'raftctl_takes_writes{job="pods",cluster="db",namespace="prod",pod="db-0"}', values: "1x2 stale"}
      - {series: 'raftctl_leader_known{job="pods",cluster="db",namespace="prod",pod="db-0"}', values: "1x2 stale"}
      # The operator has deleted the file with this fixed target.
      - {series: 'raftctl_leader_known{job="raftctl",cluster="retired",node="n1"}', values: "1x2 stale"}
    alert_rule_test:
      - eval_time: 4m
        alertname: RaftctlNoWrites
        exp_alerts:
          - exp_labels: {severity: critical, cluster: db, namespace: prod}
            exp_annotations:
              summary: db in prod does not accept writes
              description: "A majority of its voters is down or cut off, or the leader's disk is full. See: raftctl status --cluster db"
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"}) by (alertname, cluster, namespace, pod, member)'
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RaftctlNoWrites",cluster="db",namespace="prod"}', value: 1}
          - {labels: '{alertname="RaftctlNodeDown",cluster="db",namespace="staging",pod="db-1"}', value: 1}
          - {labels: '{alertname="RaftctlVoterMissing",cluster="db",namespace="staging",member="db-4"}', value: 1}

  - name: An expiring client causes one alert, although the leader changes
    interval: 1m
    input_series:
      - {series: 'raftctl_problem{cluster="shop",node="n1",code="E0751"}', values: "1x40 stale"}
      - {series: 'raftctl_problem{cluster="shop",node="n2",code="E0751"}', values: "_x40 1x40"}
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"}) by (alertname, cluster)'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="RaftctlClientCertificateExpires",cluster="shop"}', value: 1}

  - name: Names are text
    interval: 15s
    input_series:
      - {series: 'raftctl_takes_writes{cluster="{{ x }} \"y\""}', values: "0x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftctlNoWrites
        exp_alerts:
          - exp_labels: {severity: critical, cluster: '{{ x }} "y"'}
            exp_annotations:
              summary: '{{ x }} "y" does not accept writes'
              description: "A majority of its voters is down or cut off, or the leader's disk is full. See: raftctl status --cluster {{ x }} \"y\""

  - name: One backup stalls, and another keeps up but is damaged and contested
    interval: 1m
    input_series:
      - {series: 'raftctl_backup_enabled{cluster="shop"}', values: "1x20"}
      - {series: 'raftctl_backup_complete_timestamp_seconds{cluster="shop"}', values: "0x20"}
      - {series: 'raftctl_backup_enabled{cluster="web"}', values: "1x20"}
      - {series: 'raftctl_backup_complete_timestamp_seconds{cluster="web"}', values: "0+60x20"}
      - {series: 'raftctl_problem{cluster="web",code="E0756"}', values: "1x20"}
      - {series: 'raftctl_problem{cluster="web",code="E0758"}', values: "1x20"}
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing",alertname=~"RaftctlBackup.*"}) by (alertname, cluster)'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RaftctlBackupStalled",cluster="shop"}', value: 1}
          - {labels: '{alertname="RaftctlBackupDamaged",cluster="web"}', value: 1}
          - {labels: '{alertname="RaftctlBackupContested",cluster="web"}', value: 1}

  - name: One node keeps crashing, one lacks the backup, and one cannot repair itself
    interval: 1m
    input_series:
      - {series: 'raftctl_process_start_timestamp_seconds{cluster="web",node="n1"}', values: "0+60x40"}
      - {series: 'raftctl_process_start_timestamp_seconds{cluster="web",node="n2"}', values: "0x20 1x5 2x15"}
      - {series: 'raftctl_backup_complete_timestamp_seconds{cluster="web",node="n1"}', values: "0+60x40"}
      - {series: 'raftctl_backup_enabled{cluster="web",node="n1"}', values: "1x40"}
      - {series: 'raftctl_backup_enabled{cluster="web",node="n2"}', values: "0x40"}
      - {series: 'raftctl_backup_enabled{cluster="shop",node="n1"}', values: "0x40"}
      - {series: 'raftctl_problem{cluster="web",node="n3",code="E0761"}', values: "1x40"}
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"}) by (alertname, node)'
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="RaftctlRestarting",node="n1"}', value: 1}
          - {labels: '{alertname="RaftctlBackupMissing",node="n2"}', value: 1}
          - {labels: '{alertname="RaftctlStateDamaged",node="n3"}', value: 1}
