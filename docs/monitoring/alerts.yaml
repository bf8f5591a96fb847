# Prometheus alert rules; see docs/operating/monitoring.md. Use one scrape job per cluster.
groups:
  - name: stepdown-cluster
    rules:
      - alert: StepdownNoController
        expr: sum by (job) (stepdown_controller_active) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no controller"
          description: Elections and drains are unavailable. Check ZooKeeper.
          runbook: docs/operating/broker-runbooks.md#zookeeper-is-down

      - alert: StepdownTwoControllers
        expr: sum by (job) (stepdown_controller_active) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers"
          description: The older one is fenced. Check that the job scrapes only one cluster, then check for paused hosts and clock errors.
          runbook: docs/operating/broker-runbooks.md#two-controllers-are-active

      - alert: StepdownOfflinePartitions
        expr: max by (job) (stepdown_controller_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader"
          description: They are offline until an eligible replica returns. Run `stepdown topics list --unavailable-partitions`.
          runbook: docs/operating/broker-runbooks.md#partitions-are-offline

      - alert: StepdownPartitionWaitsForBroker
        expr: stepdown_controller_partition_waiting > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ if $labels.topic }}{{ $labels.topic }}-{{ $labels.partition }}{{ else }}A partition{{ end }} is offline until broker {{ $labels.awaited_broker }} returns"
          description: Start that broker with its volumes, or accept data loss with {{ with $labels.topic }}`stepdown unclean-election --topic={{ . }} --partition={{ $labels.partition }}`{{ else }}`stepdown unclean-election`{{ end }}.
          runbook: docs/operating/recovery.md#a-partition-waits-for-a-broker

      - alert: StepdownTruncationRefused
        expr: stepdown_truncation_refused_replicas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} hold committed records that their leader lacks"
          description: They have stopped replicating to keep those records. The log event truncation-refused names the partitions.
          runbook: docs/operating/recovery.md#a-follower-refuses-to-truncate

      - alert: StepdownReplicaDamaged
        expr: stepdown_damaged_replicas > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are still damaged"
          description: They lack records or hold corrupt ones, and are not in sync. The log event log-damaged names them.
          runbook: docs/operating/broker-runbooks.md#a-replica-is-damaged

      - alert: StepdownReplicaUnrepairable
        expr: stepdown_unrepairable_replicas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} lack records that no other replica has"
          description: Consumers stop at those offsets. The log event log-unrepairable names them.
          runbook: docs/operating/broker-runbooks.md#no-replica-has-an-intact-copy

      - alert: StepdownRecordsLost
        expr: stepdown_log_lost_offsets_total > 0 unless stepdown_log_lost_offsets_total == stepdown_log_lost_offsets_total offset 1h
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gave up records that no replica has"
          description: The log event records-lost names the partition and the offsets.
          runbook: docs/operating/broker-runbooks.md#no-replica-has-an-intact-copy

      - alert: StepdownClockDiffers
        expr: abs(stepdown_clock_offset_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from ZooKeeper's or the other hosts' by {{ $value }} s"
          description: Data expires by the earlier clock, so retention may be delayed.
          runbook: docs/operating/broker-runbooks.md#a-clock-is-wrong

      - alert: StepdownRetentionBlocked
        expr: stepdown_retention_blocked_replicas > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Segments from the future block the retention of {{ $value }} replicas on {{ $labels.instance }}"
          description: These logs grow without limit. The log event retention-blocked names them.
          runbook: docs/operating/broker-runbooks.md#retention-is-blocked-by-a-timestamp

      - alert: StepdownZooKeeperRestored
        expr: max by (job) (stepdown_zookeeper_restored) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "ZooKeeper of {{ $labels.job }} has older data than its brokers have seen"
          description: No leader can be elected until the cluster is restarted.
          runbook: docs/operating/recovery.md#zookeeper-was-restored-from-a-backup

      - alert: StepdownPartitionsUnderMinIsr
        expr: sum by (job) (stepdown_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are below min.insync.replicas"
          description: Writes with acks=all fail. Run `stepdown topics list --under-replicated-partitions`.
          runbook: docs/operating/broker-runbooks.md#a-broker-does-not-catch-up

      - alert: StepdownPartitionsUnderReplicated
        expr: sum by (job) (stepdown_under_replicated_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have been under-replicated for 15 minutes"
          description: Run `stepdown cluster` to find the offline or lagging broker.
          runbook: docs/operating/broker-runbooks.md#a-broker-does-not-catch-up

      - alert: StepdownUncleanElection
        expr: sum by (job) (increase(stepdown_controller_elections_total{kind="unclean"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} had an unclean leader election"
          description: Acknowledged records may be lost. `stepdown state-changes` shows the partitions.
          runbook: docs/operating/broker-runbooks.md#an-unclean-election-has-happened

  - name: stepdown-drains
    rules:
      # A check also fails briefly while the broker restarts.
      - alert: StepdownUnprotected
        expr: stepdown_protected == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A stop of the broker on {{ $labels.instance }} would not be protected"
          description: Run `stepdown doctor` on that host or pod. It names the cause and the fix.
          runbook: docs/operating/stop-runbooks.md#the-doctor-reports-a-problem

      - alert: StepdownDrainStalled
        expr: stepdown_drain_stalled == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The drain on {{ $labels.instance }} is stalled"
          description: Run `stepdown drain --status` on that host to see what blocks it.
          runbook: docs/operating/stop-runbooks.md#a-stop-waits

      - alert: StepdownStopBlocked
        expr: stepdown_stop_blocked_seconds > 600
        labels: {severity: critical}
        annotations:
          summary: "A stop on {{ $labels.instance }} is blocked, and nothing ahead of it makes progress"
          description: The broker keeps serving. `stepdown drain --status` on that host names the cause and the way out.
          runbook: docs/operating/stop-runbooks.md#a-stop-waits

      - alert: StepdownWaitOutlastsDeadline
        expr: >-
          (stepdown_drain_forecast_seconds > stepdown_drain_deadline_seconds unless stepdown_drain_deadline_extends == 1)
          or (stepdown_drain_forecast_stalled == 1 unless stepdown_stop_blocked_seconds > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The stop on {{ $labels.instance }} will reach its deadline before it is safe"
          description: Another broker is catching up too slowly. `stepdown drain --status` on that host names it.
          runbook: docs/operating/stop-runbooks.md#a-stop-will-reach-its-deadline

      # Uses the time and not the counter, because the sidecar restarts with its host.
      - alert: StepdownStoppedUnprotected
        expr: time() - (stepdown_unprotected_stop_time_seconds > 0) < 3600
        labels: {severity: warning}
        annotations:
          summary: "The broker beside {{ $labels.instance }} stopped without protection"
          description: The field `unprotected` in last-stop.json on that host gives the reason.
          runbook: docs/operating/stop-runbooks.md#a-stop-was-unprotected

      - alert: StepdownLeaderChangeForced
        expr: increase(stepdown_controller_forced_moves_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The controller on {{ $labels.instance }} moved leadership to a replica that had not caught up"
          description: Records written with acks=0 or acks=1 may be lost. See the event leader-transfer-forced.
          runbook: docs/operating/broker-runbooks.md#a-leader-change-was-forced

      - alert: StepdownDrainIncomplete
        expr: sum by (job, instance, verdict) (increase(stepdown_drains_total{verdict=~"incomplete|no-controller"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A drain on {{ $labels.instance }} ended as {{ $labels.verdict }}"
          description: The broker still led partitions. See last-stop.json on that host.
          runbook: docs/operating/stop-runbooks.md#a-stop-was-unprotected

      # Uses the controller's counter, because a sidecar's is lost with its pod or host.
      - alert: StepdownBrokerLeftUndrained
        expr: sum by (job) (increase(stepdown_controller_drains_ended_total{verdict="broker-gone"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A broker of {{ $labels.job }} exited before its drain completed"
          description: Its remaining partitions failed over or are offline. Run `stepdown drains`.
          runbook: docs/operating/broker-runbooks.md#a-broker-exited-during-its-drain

      # A roll over many brokers holds the slot for hours, but ends a drain every few minutes.
      - alert: StepdownDrainSlotHeld
        expr: >-
          max by (job) (stepdown_drain_slot_held) > 0
          unless on (job) sum by (job) (increase(stepdown_controller_drains_ended_total[1h])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A broker of {{ $labels.job }} is not releasing the drain slot"
          description: Other drains are blocked. `stepdown cluster` shows the holder.
          runbook: docs/operating/stop-runbooks.md#the-drain-slot-is-not-released

  # Every sidecar and gate replica reports the whole cluster, so each rule aggregates by job.
  - name: stepdown-kafka
    rules:
      - alert: StepdownKafkaUnreadable
        expr: max by (job) (stepdown_cluster_readable) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No sidecar or gate of {{ $labels.job }} can read the cluster"
          description: Kafka is down or rejects the credentials, and the other alerts cannot fire. The status page gives the cause.
          runbook: docs/operating/broker-runbooks.md#stepdown-cannot-read-kafka

      - alert: StepdownKafkaNoController
        expr: max by (job) (stepdown_cluster_controller_available) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller"
          description: No leader can be elected, and every stop waits. Check the controllers or ZooKeeper.
          runbook: docs/operating/broker-runbooks.md#kafka-has-no-active-controller

      - alert: StepdownKafkaOfflinePartitions
        expr: max by (job) (stepdown_cluster_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader"
          description: Start the brokers that `stepdown cluster` lists as down.
          runbook: docs/operating/broker-runbooks.md#a-kafka-node-is-down

      - alert: StepdownKafkaUnderMinIsr
        expr: max by (job) (stepdown_cluster_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are below min.insync.replicas"
          description: Writes with acks=all fail. The status page shows the brokers that are down or catching up.
          runbook: docs/operating/broker-runbooks.md#a-kafka-node-is-down

      # A roll keeps the cluster under-replicated for hours, but each node only for minutes.
      - alert: StepdownKafkaNodeLagging
        expr: max by (job, node_id) (stepdown_cluster_node_lagging_replicas) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node_id }} of {{ $labels.job }} has had replicas out of sync for 15 minutes"
          description: Stops of other brokers wait for it. Run `stepdown broker {{ $labels.node_id }}`.
          runbook: docs/operating/broker-runbooks.md#a-kafka-broker-does-not-catch-up

      - alert: StepdownKafkaNodeDown
        expr: max by (job, node_id) (stepdown_cluster_node_up) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node_id }} of {{ $labels.job }} has been down for 10 minutes"
          description: Stops of other nodes wait for it if a partition or the quorum needs it.
          runbook: docs/operating/broker-runbooks.md#a-kafka-node-is-down

      - alert: StepdownKafkaLogDirectoryOffline
        expr: max by (job, node_id) (stepdown_cluster_node_failed_replicas) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on node {{ $labels.node_id }} of {{ $labels.job }} are offline"
          description: A log directory has failed. Repair the disk, and restart the broker.
          runbook: docs/operating/broker-runbooks.md#a-kafka-broker-does-not-catch-up

      - alert: StepdownKafkaSlotHeld
        expr: max by (job, node_id) (stepdown_cluster_slot_holder) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node_id }} of {{ $labels.job }} has held the drain slot for an hour"
          description: No other node can stop. `stepdown drains` shows who requested it.
          runbook: docs/operating/stop-runbooks.md#the-drain-slot-is-not-released

      - alert: StepdownKafkaSlotUnreadable
        expr: max by (job) (stepdown_cluster_slot_readable) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The drain slot of {{ $labels.job }} cannot be read"
          description: Stops wait, or go ahead without it. Run `stepdown doctor`.
          runbook: docs/operating/broker-runbooks.md#stepdown-cannot-read-kafka

  - name: stepdown-brokers
    rules:
      - alert: StepdownTargetDown
        expr: up{job=~".*stepdown.*"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has not responded for 10 minutes"
          description: The broker (port 9644) or its sidecar (9645) is down or cannot be reached.
          runbook: docs/operating/stop-runbooks.md#the-sidecar-is-down

      # The failover and the restart are too fast for any other alert.
      - alert: StepdownBrokerCrashesRepeatedly
        expr: increase(stepdown_broker_crashes_total[1h]) >= 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The broker beside {{ $labels.instance }} has crashed more than once within an hour"
          description: Each crash can lose records written with acks=1. Check its log, and the kernel's for a lack of memory.
          runbook: docs/operating/broker-runbooks.md#a-broker-crashes

      # The gauge is also 0 while the broker restarts. Sidecars beside other kinds of broker do not export it.
      - alert: StepdownBrokerUnwatched
        expr: stepdown_broker_watched == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The sidecar on {{ $labels.instance }} would not notice a crash of its broker"
          description: A failover would wait for the session timeout. Check that the broker runs, as the same user as the sidecar.
          runbook: docs/operating/broker-runbooks.md#a-broker-crashes

      - alert: StepdownZooKeeperSessionLost
        expr: stepdown_session_lost == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot re-establish its ZooKeeper session"
          description: The broker leads nothing until it is registered again. Do not restart it.
          runbook: docs/operating/broker-runbooks.md#zookeeper-is-down

      - alert: StepdownZooKeeperServerDown
        expr: sum by (job) (stepdown_zookeeper_server_serving) < 3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Only {{ $value }} ZooKeeper servers of {{ $labels.job }} are in the quorum"
          description: No other server may stop. Find the pod that is not ready, and read its events.
          runbook: docs/operating/broker-runbooks.md#zookeeper-is-down

      - alert: StepdownZooKeeperSessionsExpire
        expr: increase(stepdown_zk_sessions_expired_total[1h]) > 2
        labels: {severity: warning}
        annotations:
          summary: "The ZooKeeper session of {{ $labels.instance }} expires repeatedly"
          description: Each expiry causes elections. Check ZooKeeper's fsync latency, swapping and CPU steal time.
          runbook: docs/operating/broker-runbooks.md#zookeeper-is-down

      - alert: StepdownCertificateExpires
        expr: stepdown_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires within two weeks"
          description: Renew it. If you have, the broker's event tls-reload-failed shows why it keeps the old one.
          runbook: docs/operating/broker-runbooks.md#a-certificate-expires

      - alert: StepdownProducePurgatoryGrows
        expr: >-
          stepdown_purgatory_waiting{purgatory="produce"} > 1000
          and deriv(stepdown_purgatory_waiting{purgatory="produce"}[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A growing backlog of {{ $value }} produce requests awaits replication on {{ $labels.instance }}"
          description: An in-sync follower is slow. Run `stepdown topics list --under-replicated-partitions`.
          runbook: docs/operating/broker-runbooks.md#writes-are-slow

      - alert: StepdownWritesTimeOut
        expr: increase(stepdown_purgatory_completed_total{purgatory="produce",outcome="expired"}[2m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Writes to {{ $labels.instance }} with acks=all time out"
          description: The field BEHIND in `journalctl -u stepdown-broker -o verbose EVENT=produce-timed-out` lists the lagging brokers.
          runbook: docs/operating/broker-runbooks.md#writes-are-slow

      - alert: StepdownProduceSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(stepdown_request_seconds_bucket{api="Produce"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 produce latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: acks=all waits for the slowest in-sync replica. Check the followers' disks and network.
          runbook: docs/operating/broker-runbooks.md#writes-are-slow

      - alert: StepdownConnectionsRefused
        expr: increase(stepdown_net_connections_closed_total{reason="over-limit"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections at max.connections"
          description: Find the client that opens them, or raise the limit in broker.yaml.
          runbook: docs/operating/broker-runbooks.md#connections-are-rejected

      - alert: StepdownDiskHung
        expr: stepdown_broker_health{state="disk_hung"} == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} does not respond"
          description: Other brokers take over if they can. `stepdown cluster` names the directory.
          runbook: docs/operating/broker-runbooks.md#a-disk-hangs

      - alert: StepdownBrokerIsolated
        expr: stepdown_broker_health{state="isolated"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is cut off from other brokers"
          description: "`stepdown cluster` lists the brokers concerned."
          runbook: docs/operating/broker-runbooks.md#a-broker-is-isolated

      - alert: StepdownBrokersUnreachable
        expr: stepdown_unreachable_brokers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} registered brokers do not respond to {{ $labels.instance }}"
          description: Check the network and the credentials of the inter-broker listener.
          runbook: docs/operating/broker-runbooks.md#a-link-is-broken

      - alert: StepdownDiskFull
        expr: stepdown_broker_health{state="disk_full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} is full"
          description: The broker accepts no records. Lower retention.ms of the largest topics, or enlarge the volume.
          runbook: docs/operating/broker-runbooks.md#a-disk-is-full

      - alert: StepdownDiskFailed
        expr: stepdown_broker_health{state="disk_failed"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A log directory or log of {{ $labels.instance }} has failed"
          description: Its replicas are offline until the broker restarts. `stepdown cluster` names the directory.
          runbook: docs/operating/broker-runbooks.md#a-disk-has-failed

      - alert: StepdownDiskSlow
        expr: stepdown_broker_health{state="disk_slow"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A log directory of {{ $labels.instance }} is slow"
          description: The broker keeps serving, but latency may rise.
          runbook: docs/operating/broker-runbooks.md#a-disk-is-slow

      - alert: StepdownOfflineReplicas
        expr: stepdown_offline_replicas > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are offline after a disk failure"
          description: Their partitions have one replica fewer. Replace the disk.
          runbook: docs/operating/broker-runbooks.md#a-disk-has-failed

      - alert: StepdownDiskFillsUp
        expr: >-
          predict_linear(stepdown_log_dir_free_bytes[6h], 24 * 3600) < 0
          and stepdown_log_dir_free_bytes / stepdown_log_dir_size_bytes < 0.4
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} will be full within a day"
          description: Lower retention.ms or retention.bytes of the largest topics, or move partitions away.
          runbook: docs/operating/broker-runbooks.md#a-disk-is-full

      - alert: StepdownDiskAlmostFull
        expr: stepdown_log_dir_free_bytes / stepdown_log_dir_size_bytes < 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} left"
          description: A full disk rejects writes and stops replication. Lower retention.ms of the largest topics.
          runbook: docs/operating/broker-runbooks.md#a-disk-is-full

      - alert: StepdownGroupFallsBehind
        expr: >-
          max by (job, group, topic) (stepdown_group_lag) > 1000
          and max by (job, group, topic) (stepdown_group_lag) > max by (job, group, topic) (stepdown_group_lag offset 10m)
          and on (job, group) max_over_time(stepdown_group_members[6h]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.group }}Group {{ $labels.group }} is falling behind on {{ $labels.topic }}{{ else }}A group is falling behind{{ end }}"
          description: Its consumers are slow or down. `stepdown groups describe` shows which.
          runbook: docs/operating/broker-runbooks.md#a-consumer-group-falls-behind

      - alert: StepdownTransactionHangs
        expr: stepdown_stable_offset_stalled_seconds > 1200
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "An open transaction on {{ $labels.instance }} has blocked consumers for 20 minutes"
          description: That exceeds the default transaction.max.timeout.ms. It also blocks compaction.
          runbook: docs/operating/broker-runbooks.md#a-transaction-does-not-end
