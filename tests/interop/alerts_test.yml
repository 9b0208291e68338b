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
      - {series: 'pessoa_mirror_healthy{instance="a"}', values: 1+0x60}
      - {series: 'pessoa_mirror_lag_seconds{instance="a", topic="orders"}', values: 299+0x60}
      - {series: 'pessoa_mirror_report_age_seconds{instance="a", topic="orders"}', values: 59+0x60}
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="copying"}', values: 3+0x60}
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="incomplete"}', values: 0+0x60}
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="stale"}', values: 0+0x60}
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="stopped"}', values: 0+0x60}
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

  - name: a queue stays behind while its coordinator moves
    interval: 30s
    input_series:
      - {series: 'pessoa_queue_lag_seconds{instance="a", queue="mail", topic="jobs"}', values: 700+30x9 stale}
      - {series: 'pessoa_queue_lag_seconds{instance="b", queue="mail", topic="jobs"}', values: _x10 1000+30x20}
      - {series: 'pessoa_queue_lag_seconds{instance="a", queue="busy", topic="jobs"}', values: 599+0x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PessoaQueueLagging"}', value: 1}

  - name: old dead and expired records fire nothing when the coordinator moves, and new ones fire for an hour
    interval: 1m
    input_series:
      - {series: 'pessoa_queue_dead_records{instance="a", queue="mail", topic="jobs"}', values: 5+0x69 stale}
      - {series: 'pessoa_queue_dead_records{instance="b", queue="mail", topic="jobs"}', values: _x70 5+0x19 6+0x80}
      - {series: 'pessoa_queue_expired_records{instance="a", queue="mail", topic="jobs"}', values: 9+0x69 stale}
      - {series: 'pessoa_queue_expired_records{instance="b", queue="mail", topic="jobs"}', values: _x70 9+0x29 20+0x70}
    promql_expr_test:
      - {expr: *firing, eval_time: 65m, exp_samples: []}
      - {expr: *firing, eval_time: 75m, exp_samples: []}
      - expr: *firing
        eval_time: 91m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}
      - expr: *firing
        eval_time: 101m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}
          - {labels: '{alertname="PessoaQueueRecordsExpired"}', value: 1}
      - expr: *firing
        eval_time: 152m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsExpired"}', value: 1}
      - {expr: *firing, eval_time: 162m, exp_samples: []}

  - name: a retry ends the alert, until a record dies again
    interval: 1m
    input_series:
      - {series: 'pessoa_queue_dead_records{instance="a", queue="mail", topic="jobs"}', values: 0+0x69 5+0x9 0+0x9 1+0x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 69m, exp_samples: []}
      - expr: *firing
        eval_time: 71m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}
      - {expr: *firing, eval_time: 81m, exp_samples: []}
      - expr: *firing
        eval_time: 91m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}

  - name: a new queue has lost records before its first scrape
    interval: 1m
    input_series:
      - {series: 'pessoa_queue_dead_records{instance="a", queue="mail", topic="jobs"}', values: _x70 2+0x70}
      - {series: 'pessoa_queue_expired_records{instance="a", queue="mail", topic="jobs"}', values: _x70 3+0x70}
    promql_expr_test:
      - expr: *firing
        eval_time: 71m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}
          - {labels: '{alertname="PessoaQueueRecordsExpired"}', value: 1}
      - {expr: *firing, eval_time: 131m, exp_samples: []}

  - name: dead letters are written for 20 minutes, and then no more
    interval: 1m
    input_series:
      - {series: 'pessoa_queue_unfinished_records{instance="a", queue="mail", topic="jobs", state="dying"}', values: 3+0x40}
      - {series: 'pessoa_queue_unfinished_records{instance="a", queue="busy", topic="jobs", state="held"}', values: 3+0x40}
      - {series: 'pessoa_queue_dead_records{instance="a", queue="mail", topic="jobs"}', values: 0+10x20 200+0x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 28m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}
      - expr: *firing
        eval_time: 32m
        exp_samples:
          - {labels: '{alertname="PessoaQueueRecordsDied"}', value: 1}
          - {labels: '{alertname="PessoaQueueLettersStuck"}', value: 1}

  - name: a source restarts, and later stays away while the coordinator moves
    interval: 30s
    input_series:
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="stopped"}', values: 0 2 2 2 0+0x5 2 2 stale}
      - {series: 'pessoa_mirror_partitions{instance="b", topic="orders", state="stopped"}', values: _x12 2+0x5}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[15m])', eval_time: 6m30s, exp_samples: []}
    alert_rule_test:
      - alertname: PessoaMirrorStopped
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders}
            exp_annotations:
              summary: "The mirror of orders has stopped in 2 of its partitions"
              description: "The source is unreachable, went back or was recreated. 'pessoa mirror status' gives the reason."

  - name: a mirror dies, and its copy is promoted
    interval: 1m
    input_series:
      - {series: 'pessoa_mirror_healthy{instance="a"}', values: 1 0+0x14 stale}
      - {series: 'pessoa_mirror_lag_seconds{instance="a", topic="orders"}', values: 0+60x15 stale}
      - {series: 'pessoa_mirror_report_age_seconds{instance="a", topic="orders"}', values: 0+60x15 stale}
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="stale"}', values: 0 3+0x14 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m30s, exp_samples: []}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PessoaMirrorNotReporting"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PessoaMirrorNotReporting"}', value: 1}
          - {labels: '{alertname="PessoaMirrorLagging"}', value: 1}
          - {labels: '{alertname="PessoaMirrorUnhealthy"}', value: 1}
      - {expr: *firing, eval_time: 16m, exp_samples: []}

  - name: a mirrored topic has never had a report
    interval: 1m
    input_series:
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="stale"}', values: 3+0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PessoaMirrorNotReporting"}', value: 1}

  - name: a copy is incomplete, and then its mirror dies
    interval: 1m
    input_series:
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="incomplete"}', values: 1+0x9}
      - {series: 'pessoa_mirror_partitions{instance="a", topic="orders", state="stale"}', values: 0+0x9}
      - {series: 'pessoa_mirror_report_age_seconds{instance="a", topic="orders"}', values: 1+0x4 61+60x4}
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples:
          - {labels: '{alertname="PessoaMirrorIncomplete"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PessoaMirrorIncomplete"}', value: 1}
          - {labels: '{alertname="PessoaMirrorNotReporting"}', value: 1}

  - name: a bucket works, with uploads every interval and one failed request
    interval: 1m
    input_series:
      - {series: 'pessoa_bucket_ready{instance="a"}', values: 1 0 1+0x28}
      - {series: 'pessoa_bucket_partitions{instance="a", state="current"}', values: 4+0x30}
      - {series: 'pessoa_bucket_partitions{instance="a", state="failing"}', values: 0 4 0+0x28}
      - {series: 'pessoa_bucket_partitions{instance="a", state="stuck"}', values: 0+0x30}
      - {series: 'pessoa_bucket_damaged_partitions{instance="a"}', values: 0+0x30}
      - {series: 'pessoa_bucket_interval_seconds{instance="a"}', values: 600+0x30}
      - {series: 'pessoa_bucket_waiting_seconds{instance="a"}', values: 0+60x10 0+60x10 0+60x8}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: []}

  - name: a bucket is down for one node, refuses the uploads of another, and lacks objects of two more
    interval: 1m
    input_series:
      - {series: 'pessoa_bucket_ready{instance="a"}', values: 0+0x30}
      - {series: 'pessoa_bucket_interval_seconds{instance="a"}', values: 600+0x30}
      - {series: 'pessoa_bucket_waiting_seconds{instance="a"}', values: 0+60x30}
      - {series: 'pessoa_bucket_ready{instance="b"}', values: 1+0x30}
      - {series: 'pessoa_bucket_partitions{instance="b", state="failing"}', values: 2+0x30}
      - {series: 'pessoa_bucket_partitions{instance="c", state="stuck"}', values: 1+0x30}
      - {series: 'pessoa_bucket_damaged_partitions{instance="c"}', values: 1+0x30}
      - {series: 'pessoa_bucket_damaged_partitions{instance="d"}', values: 1+0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="PessoaBucketLacksRecords"}', value: 2}
      - expr: *firing
        eval_time: 27m
        exp_samples:
          - {labels: '{alertname="PessoaBucketLacksRecords"}', value: 2}
          - {labels: '{alertname="PessoaBucketFailing"}', value: 2}
          - {labels: '{alertname="PessoaBucketUploadsLate"}', value: 1}

  - name: warnings of the status report, and a failure that passes, fire nothing
    interval: 1m
    input_series:
      - {series: 'up{job="pessoa-status", instance="c"}', values: 1 0 1+0x20}
      - {series: 'pessoa_status_findings{instance="c", part="groups", severity="warning"}', values: 7+0x20}
      - {series: 'pessoa_status_findings{instance="c", part="connectors", severity="failed"}', values: 0 1 1 0+0x20}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}

  - name: a query is failed or unknown by turns, and another console does not answer
    interval: 1m
    input_series:
      - {series: 'up{job="pessoa-status", instance="d"}', values: 0+0x7}
      - {series: 'pessoa_status_findings{instance="c", part="queries", severity="failed"}', values: 1 0 1 0 1 0 1 0}
      - {series: 'pessoa_status_findings{instance="c", part="queries", severity="unknown"}', values: 0 1 0 1 0 1 0 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PessoaNeedsAttention"}', value: 1}
          - {labels: '{alertname="PessoaStatusScrapeFailed"}', value: 1}

  - name: a hung disk, refused writes, damage and the warnings each fire their alert
    interval: 30s
    input_series:
      - {series: 'pessoa_storage_oldest_write_seconds{instance="a"}', values: 0+30x130}
      - {series: 'pessoa_storage_oldest_write_seconds{instance="b"}', values: 1+0x130}
      - {series: 'pessoa_cluster_partitions_under_min_isr{instance="a"}', values: 1+0x130}
      - {series: 'pessoa_partition_replicas_damaged{instance="a"}', values: 1+0x130}
      - {series: 'pessoa_storage_journal_off{instance="a"}', values: 1+0x130}
      - {series: 'pessoa_cluster_permissive{instance="a"}', values: 1+0x130}
      - {series: 'pessoa_group_unassigned_partitions{instance="a", group="billing", topic="orders"}', values: 2+0x130}
      - {series: 'pessoa_group_missed_deletions_partitions{instance="a", group="copier", topic="prices"}', values: 1+0x130}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="PessoaDiskHung"}', value: 1}
          - {labels: '{alertname="PessoaPartitionsRefuseWrites"}', value: 1}
          - {labels: '{alertname="PessoaRecordsUnreadable"}', value: 1}
          - {labels: '{alertname="PessoaJournalOff"}', value: 1}
          - {labels: '{alertname="PessoaClusterPermissive"}', value: 1}
          - {labels: '{alertname="PessoaGroupPartitionsUnassigned"}', value: 1}
          - {labels: '{alertname="PessoaGroupMissedDeletions"}', value: 1}

  - name: the parts of a file fire their alerts, but a query that is behind and reads does not
    interval: 1m
    input_series:
      - {series: 'pessoa_connect_slot_retained_bytes{instance="r", connector="shop"}', values: 5e9+0x20}
      - {series: 'pessoa_connect_slot_retained_bytes{instance="r", connector="small"}', values: 1e9+0x20}
      - {series: 'pessoa_streams_lag{instance="r", application="stalled"}', values: 9+1x20}
      - {series: 'pessoa_streams_records_read_total{instance="r", application="stalled"}', values: 7+0x20}
      - {series: 'pessoa_streams_lag{instance="r", application="busy"}', values: 9+1x20}
      - {series: 'pessoa_streams_records_read_total{instance="r", application="busy"}', values: 7+5x20}
      - {series: 'pessoa_streams_lag{instance="r", application="idle"}', values: 0+0x20}
      - {series: 'pessoa_streams_records_read_total{instance="r", application="idle"}', values: 7+0x20}
      - {series: 'pessoa_run_part_ended{instance="r", part="query.a"}', values: 1+0x20}
      - {series: 'pessoa_run_part_ended{instance="r", part="query.b"}', values: 0+0x20}
      - {series: 'pessoa_worker_endpoint_up{instance="r", worker="mail"}', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PessoaSlotKeepsLog"}', value: 1}
          - {labels: '{alertname="PessoaQueryStalled"}', value: 1}
          - {labels: '{alertname="PessoaPartEnded"}', value: 1}
          - {labels: '{alertname="PessoaEndpointDown"}', value: 1}
