# Alert rules for Prometheus, of the metrics of stepdown-broker and stepdown-sidecar (docs/OPERATIONS.md, "Monitoring").
# One scrape job is one cluster. critical: clients suffer, or are about to; warning: it can wait until the morning.
groups:
  - name: stepdown-cluster
    rules:
      - alert: StepdownNoController
        expr: sum by (job) (stepdown_controller_active) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no controller"
          description: No partition gets a new leader and no broker can be drained. Mostly it is ZooKeeper that does not answer.
          runbook: docs/OPERATIONS.md#8-zookeeper-is-down

      - alert: StepdownTwoControllers
        expr: sum by (job) (stepdown_controller_active) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} brokers that take themselves for the controller"
          description: Writes of the older one are refused by its epoch. Look whether one scrape job has the brokers of two clusters, then at the hosts' clocks and pauses.
          runbook: docs/OPERATIONS.md#8-zookeeper-is-down

      - alert: StepdownOfflinePartitions
        expr: max by (job) (stepdown_controller_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader"
          description: Nobody reads or writes them until a replica that was in sync is back. `stepdown topics list --unavailable-partitions` names them.
          runbook: docs/OPERATIONS.md#9-a-disk-is-lost

      - alert: StepdownPartitionWaitsForBroker
        expr: stepdown_controller_partition_waiting > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }}-{{ $labels.partition }} is offline until broker {{ $labels.awaited_broker }} returns"
          description: Start that broker, or accept data loss with `stepdown unclean-election --topic={{ $labels.topic }} --partition={{ $labels.partition }}`.
          runbook: docs/operating/recovery.md#a-partition-waits-for-a-broker

      - alert: StepdownTruncationRefused
        expr: stepdown_truncation_refused_replicas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} hold committed records that their leader lacks"
          description: They have stopped replicating to keep those records. The log event truncation-refused names the partitions.
          runbook: docs/operating/recovery.md#a-follower-refuses-to-truncate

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
          summary: "{{ $value }} partitions of {{ $labels.job }} have fewer replicas in sync than min.insync.replicas"
          description: Producers with acks=all fail there. `stepdown topics list --under-replicated-partitions` tells which replicas are missing.
          runbook: docs/OPERATIONS.md#6-after-a-restart-a-broker-does-not-get-in-sync

      - alert: StepdownPartitionsUnderReplicated
        expr: sum by (job) (stepdown_under_replicated_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have had a replica out of sync for 15 minutes"
          description: A restart takes less. `stepdown cluster` tells which broker is away.
          runbook: docs/OPERATIONS.md#6-after-a-restart-a-broker-does-not-get-in-sync

      - alert: StepdownUncleanElection
        expr: sum by (job) (increase(stepdown_controller_elections_total{kind="unclean"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has elected leaders that were not in sync"
          description: Acknowledged messages are lost where unclean.leader.election.enable allows it. `stepdown state-changes` tells which partitions.
          runbook: docs/OPERATIONS.md#9-a-disk-is-lost

  - name: stepdown-drains
    rules:
      - alert: StepdownDrainStalled
        expr: stepdown_drain_stalled == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The drain on {{ $labels.instance }} moves nothing"
          description: A stop waits for it, at most until its deadline. `stepdown drain --status` on that host says what it waits for.
          runbook: docs/OPERATIONS.md#1-a-stop-takes-long

      - alert: StepdownDrainIncomplete
        expr: sum by (job, instance, verdict) (increase(stepdown_drains_total{verdict=~"incomplete|no-controller"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A drain on {{ $labels.instance }} ended as {{ $labels.verdict }}"
          description: The broker was stopped while it led partitions. last-stop.json on that host names them, with a reason each.
          runbook: docs/OPERATIONS.md#verdicts-what-each-means-and-what-to-do

      # By the controller's count: a pod or a host that shuts down takes its sidecar's along.
      - alert: StepdownBrokerLeftUndrained
        expr: sum by (job) (increase(stepdown_controller_drains_ended_total{verdict="broker-gone"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A broker of {{ $labels.job }} went away before it was drained"
          description: What it still led changed leaders by an election after the fact, or has none. `stepdown drains` tells which broker and which partitions.
          runbook: docs/OPERATIONS.md#4-a-broker-was-killed-by-the-stop-timer

      # A roll over many brokers holds the slot for hours, but ends a drain every few minutes.
      - alert: StepdownDrainSlotHeld
        expr: >-
          max by (job) (stepdown_drain_slot_held) > 0
          unless on (job) sum by (job) (increase(stepdown_controller_drains_ended_total[1h])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "One broker of {{ $labels.job }} keeps the drain slot"
          description: No other broker can be drained meanwhile. `stepdown cluster` names the holder and what it is waited for.
          runbook: docs/OPERATIONS.md#2-another-broker-holds-the-drain-slot

  - name: stepdown-brokers
    rules:
      - alert: StepdownTargetDown
        expr: up{job=~".*stepdown.*"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has not answered for 10 minutes"
          description: The broker (port 9644) or its sidecar (9645) is down or cannot be reached.
          runbook: docs/OPERATIONS.md#10-the-sidecar-is-dead-hangs-or-does-not-start

      - alert: StepdownZooKeeperSessionLost
        expr: stepdown_session_lost == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost its ZooKeeper session and gets no new one"
          description: The broker leads nothing until it is registered again. Do not restart it.
          runbook: docs/OPERATIONS.md#8-zookeeper-is-down

      - alert: StepdownZooKeeperSessionsExpire
        expr: increase(stepdown_zk_sessions_expired_total[1h]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses its ZooKeeper session again and again"
          description: Each time its partitions get other leaders. Look at the time of ZooKeeper's fsync, at swap, and at steal time of the host.
          runbook: docs/OPERATIONS.md#8-zookeeper-is-down

      - alert: StepdownProducePurgatoryGrows
        expr: >-
          stepdown_purgatory_waiting{purgatory="produce"} > 1000
          and deriv(stepdown_purgatory_waiting{purgatory="produce"}[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} writes wait for replicas on {{ $labels.instance }}, and they become more"
          description: A follower in sync is slow, or its disk is. `stepdown topics list --under-replicated-partitions` shows who falls behind.
          runbook: docs/OPERATIONS.md#6-after-a-restart-a-broker-does-not-get-in-sync

      - alert: StepdownWritesTimeOut
        expr: increase(stepdown_purgatory_completed_total{purgatory="produce",outcome="expired"}[2m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Writes to {{ $labels.instance }} with acks=all time out"
          description: The broker's journal says which brokers do not have the records yet (`journalctl -u stepdown-broker EVENT=produce-timed-out`, field `behind`).
          runbook: docs/OPERATIONS.md#6-after-a-restart-a-broker-does-not-get-in-sync

      - alert: StepdownProduceSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(stepdown_request_seconds_bucket{api="Produce"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred writes to {{ $labels.instance }} takes longer than {{ $value | humanizeDuration }}"
          description: With acks=all the slowest replica in sync sets the time. Look at disks and network of the brokers that follow this one.
          runbook: docs/OPERATIONS.md#6-after-a-restart-a-broker-does-not-get-in-sync

      - alert: StepdownConnectionsRefused
        expr: increase(stepdown_net_connections_closed_total{reason="over-limit"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} turns clients away: it has max.connections"
          description: Find the client that opens them, or raise the limit in broker.yaml.
          runbook: docs/OPERATIONS.md#monitoring

      - alert: StepdownOfflineReplicas
        expr: stepdown_offline_replicas > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A disk of {{ $labels.instance }} has failed under {{ $value }} replicas"
          description: Others lead these partitions now, with one replica less.
          runbook: docs/OPERATIONS.md#9-a-disk-is-lost

      - alert: StepdownDiskFillsUp
        expr: >-
          predict_linear(stepdown_log_dir_free_bytes[6h], 24 * 3600) < 0
          and stepdown_log_dir_free_bytes / stepdown_log_dir_size_bytes < 0.4
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} is full within a day if it goes on like this"
          description: Lower retention.ms or retention.bytes of the largest topics, or move partitions away.
          runbook: docs/OPERATIONS.md#monitoring

      - alert: StepdownDiskAlmostFull
        expr: stepdown_log_dir_free_bytes / stepdown_log_dir_size_bytes < 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} left"
          description: Writes that find no room are refused, and followers there fall out of sync. Lower retention.ms of the largest topics; it takes effect at once.
          runbook: docs/OPERATIONS.md#monitoring
