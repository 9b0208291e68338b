# Tests of the alert rules, for `promtool test rules` (scripts/interop alerts). One sample every 30 s.
rule_files: [../../packaging/prometheus/alerts.yml]
evaluation_interval: 30s

tests:
  - name: a healthy node raises nothing
    interval: 30s
    input_series:
      - {series: 'up{job="pessoa", instance="a"}', values: 1+0x60}
      - {series: 'up{job="other", instance="x"}', values: 0+0x60}
      - {series: 'pessoa_cluster_healthy{instance="a"}', values: 1+0x60}
      - {series: 'pessoa_cluster_has_controller{instance="a"}', values: 1+0x60}
      - {series: 'pessoa_cluster_nodes_down{instance="a"}', values: 0+0x60}
      - {series: 'pessoa_cluster_partitions_leaderless{instance="a"}', values: 0+0x60}
      - {series: 'pessoa_cluster_partitions_under_replicated{instance="a"}', values: 0+0x60}
      - {series: 'pessoa_partition_replicas_offline{instance="a"}', values: 0+0x60}
      - {series: 'pessoa_storage_disk_alert{instance="a"}', values: 0+0x60}
      - {series: 'pessoa_storage_disk_free_bytes{instance="a"}', values: 11+0x60}
      - {series: 'pessoa_storage_disk_total_bytes{instance="a"}', values: 100+0x60}
      - {series: 'pessoa_group_lag_seconds{instance="a", group="billing", topic="orders"}', values: 599+0x60}
    promql_expr_test:
      - {expr: "count_over_time(ALERTS[30m])", eval_time: 30m, exp_samples: []}

  - name: an election that one scrape sees fires nothing
    interval: 30s
    input_series:
      - {series: 'pessoa_cluster_healthy{instance="a"}', values: 1 0 1+0x30}
      - {series: 'pessoa_cluster_has_controller{instance="a"}', values: 1 0 1+0x30}
      - {series: 'pessoa_cluster_nodes_down{instance="a"}', values: 0 1 0+0x30}
      - {series: 'pessoa_cluster_partitions_leaderless{instance="a"}', values: 0 2 0+0x30}
      - {series: 'pessoa_cluster_partitions_under_replicated{instance="a"}', values: 0 6 0+0x30}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[15m])', eval_time: 15m, exp_samples: []}

  - name: two of three nodes die after 30 s
    interval: 30s
    input_series:
      - {series: 'up{job="pessoa", instance="a"}', values: 1+0x30}
      - {series: 'up{job="pessoa", instance="b"}', values: 1 0+0x30}
      - {series: 'up{job="pessoa", instance="c"}', values: 1 0+0x30}
      - {series: 'pessoa_cluster_healthy{instance="a"}', values: 1 0+0x30}
      - {series: 'pessoa_cluster_has_controller{instance="a"}', values: 1 0+0x30}
      - {series: 'pessoa_cluster_nodes_down{instance="a"}', values: 0 2+0x30}
      - {series: 'pessoa_cluster_partitions_leaderless{instance="a"}', values: 0 4+0x30}
      - {series: 'pessoa_cluster_partitions_under_replicated{instance="a"}', values: 0 6+0x30}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PessoaNoController"}', value: 1}
          - {labels: '{alertname="PessoaPartitionsLeaderless"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PessoaScrapeFailed"}', value: 2}
          - {labels: '{alertname="PessoaNoController"}', value: 1}
          - {labels: '{alertname="PessoaPartitionsLeaderless"}', value: 1}
          - {labels: '{alertname="PessoaNodesDown"}', value: 1}
          - {labels: '{alertname="PessoaPartitionsUnderReplicated"}', value: 1}
          - {labels: '{alertname="PessoaClusterUnhealthy"}', value: 1}
    alert_rule_test:
      - alertname: PessoaNodesDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Nodes down: 2"
              description: "'pessoa cluster health' names them. Start them, or replace them."

  - name: a disk fills up, a replica fails, and both are mended
    interval: 30s
    input_series:
      - {series: 'pessoa_storage_disk_total_bytes{instance="a"}', values: 100+0x30}
      - {series: 'pessoa_storage_disk_free_bytes{instance="a"}', values: 9+0x11 0+0x7 50+0x10}
      - {series: 'pessoa_storage_disk_alert{instance="a"}', values: 0+0x11 1+0x7 0+0x10}
      - {series: 'pessoa_partition_replicas_offline{instance="a"}', values: 0+0x11 1+0x7 0+0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PessoaDiskSpaceLow"}', value: 1}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PessoaDiskSpaceLow"}', value: 1}
          - {labels: '{alertname="PessoaDiskFull"}', value: 1}
          - {labels: '{alertname="PessoaReplicasOffline"}', value: 1}
      - {expr: *firing, eval_time: 10m, exp_samples: []}

  - name: the scrub finds damage once
    interval: 1m
    input_series:
      - {series: 'pessoa_damage_found_total{instance="a"}', values: 0+0x9 1+0x90}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PessoaDamageFound"}', value: 1}
      - {expr: *firing, eval_time: 75m, exp_samples: []}

  - name: a transaction stays open, and is aborted
    interval: 1m
    input_series:
      - {series: 'pessoa_transactions_oldest_open_seconds{instance="a"}', values: 0+60x20 0+0x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="PessoaTransactionOpen"}', value: 1}
      - {expr: *firing, eval_time: 24m, exp_samples: []}

  - name: a group stays behind while its coordinator moves
    interval: 30s
    input_series:
      - {series: 'pessoa_group_lag_seconds{instance="a", group="billing", topic="orders"}', values: 700+30x9 stale}
      - {series: 'pessoa_group_lag_seconds{instance="b", group="billing", topic="orders"}', values: _x10 1000+30x20}
    alert_rule_test:
      - {alertname: PessoaGroupLagging, eval_time: 9m, exp_alerts: []}
      - alertname: PessoaGroupLagging
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, group: billing, topic: orders}
            exp_annotations:
              summary: "Group billing is more than 10 minutes behind in orders"
              description: "Its consumers have stopped, or are slower than the producers. See 'pessoa group describe billing'."
