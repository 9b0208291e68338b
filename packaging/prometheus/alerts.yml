# Alert rules for Prometheus. Name this file under rule_files in prometheus.yml, and scrape /metrics of every node in a
# job named "pessoa". Each node reports the cluster as it sees it, so an alert about the cluster fires once per node:
# group by alertname in Alertmanager.
groups:
  - name: pessoa
    rules:
      - alert: PessoaScrapeFailed
        expr: up{job="pessoa"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Start the node, or check the network. If no node answers, no other alert of Pessoa can fire."

      - alert: PessoaNoController
        expr: pessoa_cluster_has_controller == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no controller"
          description: "Most voters are down, or this node is cut off from them. Its /readyz names the nodes that it cannot reach."

      - alert: PessoaPartitionsLeaderless
        expr: pessoa_cluster_partitions_leaderless > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Partitions without a leader: {{ $value }}"
          description: "They take no requests. 'pessoa cluster health' says what they wait for."

      - alert: PessoaDiskFull
        expr: pessoa_storage_disk_alert == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "The node refuses writes. Free some space, or lower the retention of a topic."

      - alert: PessoaDiskHung
        expr: pessoa_storage_oldest_write_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} finishes no write"
          description: "Check the disk or its volume. The node goes on when it answers; if it cannot, replace the node."

      - alert: PessoaPartitionsRefuseWrites
        expr: pessoa_cluster_partitions_under_min_isr > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Partitions that refuse writes: {{ $value }}"
          description: "Too few replicas are in sync. Start the nodes that are down, or remove them with 'pessoa node remove'."

      - alert: PessoaRecordsUnreadable
        expr: pessoa_partition_replicas_damaged > 0
        labels: {severity: critical}
        annotations:
          summary: "Partitions with a damaged batch on {{ $labels.instance }}: {{ $value }}"
          description: "No other replica can repair them, so their readers fail. 'pessoa cluster health' has the remedy."

      - alert: PessoaJournalOff
        expr: pessoa_storage_journal_off == 1
        labels: {severity: warning}
        annotations:
          summary: "The journal of {{ $labels.instance }} is off"
          description: "Small commits are slower. Check the disk, and restart the node."

      - alert: PessoaClusterPermissive
        expr: pessoa_cluster_permissive == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The cluster of {{ $labels.instance }} has a secret, and still serves clients without a login"
          description: "When 'pessoa security status' shows no such clients, run 'pessoa security enforce'."

      - alert: PessoaNodesDown
        expr: pessoa_cluster_nodes_down > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Nodes down: {{ $value }}"
          description: "'pessoa cluster health' names them. Start them, or replace them."

      - alert: PessoaReplicasOffline
        expr: pessoa_partition_replicas_offline > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Failed replicas on {{ $labels.instance }}: {{ $value }}"
          description: "The disk refused a read or a write. The node's log names the partitions."

      - alert: PessoaPartitionsUnderReplicated
        expr: pessoa_cluster_partitions_under_replicated > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Under-replicated partitions: {{ $value }}"
          description: "Replicas do not catch up. 'pessoa topic describe TOPIC' shows which."

      - alert: PessoaClusterUnhealthy
        expr: pessoa_cluster_healthy == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports an unhealthy cluster"
          description: "'pessoa cluster health' at this node gives the reasons."

      # A replica is repaired within seconds, so no gauge would show a disk that keeps damaging data.
      - alert: PessoaDamageFound
        expr: increase(pessoa_damage_found_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found a damaged log"
          description: "Check its disk. 'pessoa cluster verify' shows whether the replica was repaired."

      - alert: PessoaDiskSpaceLow
        expr: pessoa_storage_disk_free_bytes / pessoa_storage_disk_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than 10% free"
          description: "Free some space, or lower the retention of a topic."

      # Only nodes with --bucket have these series.
      - alert: PessoaBucketLacksRecords
        expr: >-
          sum without (state) (pessoa_bucket_partitions{state="stuck"}) > 0 or pessoa_bucket_damaged_partitions > 0
        labels: {severity: critical}
        annotations:
          summary: "Objects are missing or damaged in {{ $value }} partitions of {{ $labels.instance }}"
          description: "Their records cannot be read. 'pessoa bucket' names the offsets, and the remedy."

      - alert: PessoaBucketFailing
        expr: >-
          pessoa_bucket_ready == 0 or sum without (state) (pessoa_bucket_partitions{state="failing"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the bucket, or shares it with a copy of the cluster"
          description: "New records may stay on the disks, and readers of old ones may wait. 'pessoa bucket' says why."

      - alert: PessoaBucketUploadsLate
        expr: pessoa_bucket_waiting_seconds > pessoa_bucket_interval_seconds + 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Uploads of {{ $labels.instance }} are more than 10 minutes late"
          description: "The bucket fails, or is slower than the producers, so the disks fill up. See 'pessoa bucket'."

      - alert: PessoaTransactionOpen
        expr: pessoa_transactions_oldest_open_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "A transaction at {{ $labels.instance }} has been open for 15 minutes"
          description: "Consumers of its partitions wait. 'pessoa txn list --open' names it, and 'pessoa txn abort' ends it."

      # Without the instance, so that the alert outlasts a change of the group's coordinator.
      - alert: PessoaGroupLagging
        expr: max without (instance) (pessoa_group_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is more than 10 minutes behind in {{ $labels.topic }}"
          description: "Its consumers have stopped, or are slower than the producers. See 'pessoa group describe {{ $labels.group }}'."

      - alert: PessoaGroupPartitionsUnassigned
        expr: max without (instance) (pessoa_group_unassigned_partitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No member of group {{ $labels.group }} reads {{ $value }} partitions of {{ $labels.topic }}"
          description: "Restart one of its members, so that the group assigns its partitions again."

      - alert: PessoaGroupMissedDeletions
        expr: max without (instance) (pessoa_group_missed_deletions_partitions) > 0
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} may have missed deletions in {{ $labels.topic }}"
          description: "If it keeps a copy of the topic, clear that and read from the start. A topic without a delete.retention.ms of its own waits for its groups."

      - alert: PessoaQueueLagging
        expr: max without (instance) (pessoa_queue_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} is more than 10 minutes behind in {{ $labels.topic }}"
          description: "Its workers have stopped or are too slow, or a record is stuck. 'pessoa queue describe' shows which."

      # Records that die all the time are dying at every scrape, but then the number of dead ones rises.
      - alert: PessoaQueueLettersStuck
        expr: >-
          max without (instance, state) (pessoa_queue_unfinished_records{state="dying"}) > 0
          unless max without (instance) (pessoa_queue_dead_records)
            > min without (instance) (min_over_time(pessoa_queue_dead_records[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} cannot write the dead letters of {{ $labels.topic }}"
          description: "Their records stay unfinished. 'pessoa cluster health' gives the reason. After a failover, letters wait for a worker."

      # These gauges move with the coordinator, and a retry lowers the first, so increase() would be wrong. The second part is for
      # a new queue, whose first sample may be above 0 already.
      - alert: PessoaQueueRecordsDied
        expr: >-
          max without (instance) (pessoa_queue_dead_records) > min without (instance) (min_over_time(pessoa_queue_dead_records[1h]))
          or (max without (instance) (pessoa_queue_dead_records) > 0
            unless max without (instance) (last_over_time(pessoa_queue_dead_records[1h] offset 1h)))
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} have died in queue {{ $labels.queue }}"
          description: "Their dead letters say why. Once the cause is fixed, 'pessoa queue retry' delivers them again."

      - alert: PessoaQueueRecordsExpired
        expr: >-
          max without (instance) (pessoa_queue_expired_records) > min without (instance) (min_over_time(pessoa_queue_expired_records[1h]))
          or (max without (instance) (pessoa_queue_expired_records) > 0
            unless max without (instance) (last_over_time(pessoa_queue_expired_records[1h] offset 1h)))
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} were removed before queue {{ $labels.queue }} finished them"
          description: "Retention and compaction do not wait for queues. Add workers, or keep the topic's records for longer."

      # The series of mirrors move with the coordinator of the group __mirror. A source that restarts stops partitions briefly.
      - alert: PessoaMirrorStopped
        expr: max without (instance, state) (pessoa_mirror_partitions{state="stopped"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.topic }} has stopped in {{ $value }} of its partitions"
          description: "The source is unreachable, went back or was recreated. 'pessoa mirror status' gives the reason."

      # A partition that is stopped or incomplete never becomes stale, and one without any report has no age.
      - alert: PessoaMirrorNotReporting
        expr: >-
          max without (instance, state) (pessoa_mirror_partitions{state="stale"}) > 0
          or max without (instance) (pessoa_mirror_report_age_seconds) >= 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No mirror reports on {{ $labels.topic }}"
          description: "Start 'pessoa mirror run', or read its log. If the copy is no longer wanted, promote or delete it."

      - alert: PessoaMirrorIncomplete
        expr: max without (instance, state) (pessoa_mirror_partitions{state="incomplete"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.topic }} may lack records"
          description: "The source removed records before they were copied. 'pessoa mirror status' gives the reason."

      - alert: PessoaMirrorLagging
        expr: max without (instance) (pessoa_mirror_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.topic }} is more than 5 minutes behind"
          description: "If the source is lost now, so are these records. See 'pessoa mirror status'."

      - alert: PessoaMirrorUnhealthy
        expr: min without (instance) (pessoa_mirror_healthy) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A mirror is unhealthy, or has left out a selected topic"
          description: "'pessoa mirror status' gives the reasons."

      # These series come from /api/v1/status/metrics of a console, in a job named "pessoa-status". Without the severity, so that
      # the alert outlasts a change between a failure and a part that could not be examined.
      - alert: PessoaNeedsAttention
        expr: sum without (severity) (pessoa_status_findings{severity!="warning"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Something has failed, or cannot be examined: {{ $labels.part }}"
          description: "'pessoa status' names it, with the command to run next."

      - alert: PessoaStatusScrapeFailed
        expr: up{job="pessoa-status"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The console {{ $labels.instance }} gives no status report"
          description: "Start 'pessoa console', or check the login of the scrape. Failed connectors and queries raise no alert meanwhile."

      # These series come from the processes of 'pessoa run', in a job of any name.
      - alert: PessoaSlotKeepsLog
        expr: pessoa_connect_slot_retained_bytes > 4 * 1024 ^ 3
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The slot of source {{ $labels.connector }} keeps more than 4 GiB on the database's disk"
          description: "See 'pessoa connect status'. A long transaction in the database has this effect too."

      - alert: PessoaQueryStalled
        expr: pessoa_streams_lag > 0 and changes(pessoa_streams_records_read_total[5m]) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.application }} has input, and reads none of it"
          description: "Its results are getting old. 'pessoa streams describe' gives the reason."

      - alert: PessoaPartEnded
        expr: max_over_time(pessoa_run_part_ended[1m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The part {{ $labels.part }} does not run on {{ $labels.instance }}"
          description: "The log of that process has the error."

      - alert: PessoaEndpointDown
        expr: pessoa_worker_endpoint_up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The endpoint of worker {{ $labels.worker }} takes no jobs"
          description: "Its jobs wait. The log of that process has the answer, and the first job that was refused."
