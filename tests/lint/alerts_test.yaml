# For `promtool test rules`: when the alerts that are more than a threshold fire, and when they do not.
rule_files: [../../docs/monitoring/alerts.yaml, ../../manifests/helm/stepdown-gate/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a cluster without a controller, and one that has changed it
    interval: 1m
    input_series:
      - {series: 'stepdown_controller_active{job="a", instance="b1:9644"}', values: '1x4 0x10'}
      - {series: 'stepdown_controller_active{job="a", instance="b2:9644"}', values: '0x15'}
      - {series: 'stepdown_controller_active{job="c", instance="b4:9644"}', values: '1x4 0x10'}
      - {series: 'stepdown_controller_active{job="c", instance="b5:9644"}', values: '0x4 1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StepdownNoController, exp_alerts: []}
      - eval_time: 7m
        alertname: StepdownNoController
        exp_alerts:
          - exp_labels: {severity: critical, job: a}
            exp_annotations:
              summary: a has no controller
              description: Elections and drains are unavailable. Check ZooKeeper.
              runbook: docs/operating/broker-runbooks.md#zookeeper-is-down
      - {eval_time: 7m, alertname: StepdownTwoControllers, exp_alerts: []}

  - name: the drain slot is held by one broker for hours, or by one after the other
    interval: 1m
    input_series:
      - {series: 'stepdown_drain_slot_held{job="stuck", instance="b1:9644"}', values: '1x240'}
      - {series: 'stepdown_controller_drains_ended_total{job="stuck", instance="b1:9644", verdict="drained"}', values: '1x240'}
      - {series: 'stepdown_drain_slot_held{job="roll", instance="b4:9644"}', values: '1x240'}
      - {series: 'stepdown_controller_drains_ended_total{job="roll", instance="b4:9644", verdict="drained"}', values: '0+0.1x240'}
    alert_rule_test:
      - {eval_time: 25m, alertname: StepdownDrainSlotHeld, exp_alerts: []}
      - eval_time: 2h
        alertname: StepdownDrainSlotHeld
        exp_alerts:
          - exp_labels: {severity: warning, job: stuck}
            exp_annotations:
              summary: A broker of stuck is not releasing the drain slot
              description: Other drains are blocked. `stepdown cluster` shows the holder.
              runbook: docs/operating/stop-runbooks.md#the-drain-slot-is-not-released

  - name: a sidecar reports an unprotected stop after a reboot
    interval: 1m
    input_series:
      - {series: 'stepdown_unprotected_stop_time_seconds{job="a", instance="b1:9645"}', values: '0x5 _x4 330x70'}
    alert_rule_test:
      - {eval_time: 4m, alertname: StepdownStoppedUnprotected, exp_alerts: []}
      - eval_time: 12m
        alertname: StepdownStoppedUnprotected
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: 'b1:9645'}
            exp_annotations:
              summary: The broker beside b1:9645 stopped without protection
              description: The field `unprotected` in last-stop.json on that host gives the reason.
              runbook: docs/operating/stop-runbooks.md#a-stop-was-unprotected
      - {eval_time: 70m, alertname: StepdownStoppedUnprotected, exp_alerts: []}

  - name: a leader change is forced
    interval: 1m
    input_series:
      - {series: 'stepdown_controller_forced_moves_total{job="a", instance="b1:9644"}', values: '0x5 3x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: StepdownLeaderChangeForced, exp_alerts: []}
      - eval_time: 8m
        alertname: StepdownLeaderChangeForced
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: 'b1:9644'}
            exp_annotations:
              summary: The controller on b1:9644 moved leadership to a replica that had not caught up
              description: Records written with acks=0 or acks=1 may be lost. See the event leader-transfer-forced.
              runbook: docs/operating/broker-runbooks.md#a-leader-change-was-forced
      - {eval_time: 30m, alertname: StepdownLeaderChangeForced, exp_alerts: []}

  - name: a drain ends with leaders left
    interval: 1m
    input_series:
      - {series: 'stepdown_drains_total{job="a", instance="b1:9645", verdict="incomplete"}', values: '0x5 1x30'}
      - {series: 'stepdown_drains_total{job="a", instance="b1:9645", verdict="drained"}', values: '0x2 1x33'}
    alert_rule_test:
      - {eval_time: 4m, alertname: StepdownDrainIncomplete, exp_alerts: []}
      - eval_time: 8m
        alertname: StepdownDrainIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: 'b1:9645', verdict: incomplete}
            exp_annotations:
              summary: A drain on b1:9645 ended as incomplete
              description: The broker still led partitions. See last-stop.json on that host.
              runbook: docs/operating/stop-runbooks.md#a-stop-was-unprotected
      - {eval_time: 30m, alertname: StepdownDrainIncomplete, exp_alerts: []}

  - name: a scraper without the token gets no names
    interval: 1m
    input_series:
      - {series: 'stepdown_group_lag{job="a", instance="b1"}', values: '2000+100x40'}
      - {series: 'stepdown_group_members{job="a", instance="b1"}', values: '1x40'}
      - {series: 'stepdown_controller_partition_waiting{job="a", awaited_broker="2"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 30m
        alertname: StepdownGroupFallsBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: A group is falling behind
              description: Its consumers are slow or down. `stepdown groups describe` shows which.
              runbook: docs/operating/broker-runbooks.md#a-consumer-group-falls-behind
      - eval_time: 30m
        alertname: StepdownPartitionWaitsForBroker
        exp_alerts:
          - exp_labels: {severity: critical, job: a, awaited_broker: "2"}
            exp_annotations:
              summary: A partition is offline until broker 2 returns
              description: Start that broker with its volumes, or accept data loss with `stepdown unclean-election`.
              runbook: docs/operating/recovery.md#a-partition-waits-for-a-broker

  - name: lag grows across a coordinator move, is steady, or belongs to an abandoned group
    interval: 1m
    input_series:
      - {series: 'stepdown_group_lag{job="a", instance="b1", group="slow", topic="t"}', values: '2000+100x19 stale'}
      - {series: 'stepdown_group_lag{job="a", instance="b2", group="slow", topic="t"}', values: '_x20 4000+100x20'}
      - {series: 'stepdown_group_members{job="a", group="slow"}', values: '1x5 0x35'}
      - {series: 'stepdown_group_lag{job="a", group="steady", topic="t"}', values: '5000x40'}
      - {series: 'stepdown_group_members{job="a", group="steady"}', values: '1x40'}
      - {series: 'stepdown_group_lag{job="a", group="abandoned", topic="t"}', values: '2000+100x40'}
      - {series: 'stepdown_group_members{job="a", group="abandoned"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 30m
        alertname: StepdownGroupFallsBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: a, group: slow, topic: t}
            exp_annotations:
              summary: Group slow is falling behind on t
              description: Its consumers are slow or down. `stepdown groups describe` shows which.
              runbook: docs/operating/broker-runbooks.md#a-consumer-group-falls-behind

  - name: a Kafka node stays down, while one sidecar alone cannot read the cluster or reach a node
    interval: 1m
    input_series:
      - {series: 'stepdown_cluster_readable{job="a", instance="k1:9645"}', values: '1x30'}
      - {series: 'stepdown_cluster_readable{job="a", instance="k3:9645"}', values: '0x30'}
      - {series: 'stepdown_cluster_node_up{job="a", instance="k1:9645", node_id="2"}', values: '1x30'}
      - {series: 'stepdown_cluster_node_up{job="a", instance="k2:9645", node_id="2"}', values: '0x30'}
      - {series: 'stepdown_cluster_node_up{job="a", instance="k1:9645", node_id="3"}', values: '1x4 0x25'}
      - {series: 'stepdown_cluster_node_up{job="a", instance="k2:9645", node_id="3"}', values: '1x4 0x25'}
    alert_rule_test:
      - {eval_time: 20m, alertname: StepdownKafkaUnreadable, exp_alerts: []}
      - {eval_time: 12m, alertname: StepdownKafkaNodeDown, exp_alerts: []}
      - eval_time: 20m
        alertname: StepdownKafkaNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: a, node_id: '3'}
            exp_annotations:
              summary: Node 3 of a has been down for 10 minutes
              description: Stops of other nodes wait for it if a partition or the quorum needs it.
              runbook: docs/operating/broker-runbooks.md#a-kafka-node-is-down

  - name: a moving queue raises no alert, and a blocked stop does
    interval: 1m
    input_series:
      - {series: 'stepdown_drain_deadline_seconds{job="a", instance="b1:9645"}', values: '1500x30'}
      - {series: 'stepdown_drain_deadline_extends{job="a", instance="b1:9645"}', values: '1x30'}
      - {series: 'stepdown_drain_forecast_seconds{job="a", instance="b1:9645"}', values: '3000x30'}
      - {series: 'stepdown_stop_blocked_seconds{job="a", instance="b1:9645"}', values: '0+60x4 0+60x4 0+60x20'}
    alert_rule_test:
      - {eval_time: 15m, alertname: StepdownWaitOutlastsDeadline, exp_alerts: []}
      - {eval_time: 15m, alertname: StepdownStopBlocked, exp_alerts: []}
      - eval_time: 22m
        alertname: StepdownStopBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: a, instance: 'b1:9645'}
            exp_annotations:
              summary: A stop on b1:9645 is blocked, and nothing ahead of it makes progress
              description: The broker keeps serving. `stepdown drain --status` on that host names the cause and the way out.
              runbook: docs/operating/stop-runbooks.md#a-stop-waits

  - name: a forecast fits the deadline, exceeds it, or is stalled
    interval: 1m
    input_series:
      - {series: 'stepdown_drain_deadline_seconds{job="a", instance="b1:9645"}', values: '1500-60x20'}
      - {series: 'stepdown_drain_forecast_seconds{job="a", instance="b1:9645"}', values: '600-60x4 1400-60x4 stale'}
      - {series: 'stepdown_drain_forecast_stalled{job="a", instance="b1:9645"}', values: '0x14 1x5'}
    alert_rule_test:
      - {eval_time: 4m, alertname: StepdownWaitOutlastsDeadline, exp_alerts: []}
      - eval_time: 7m
        alertname: StepdownWaitOutlastsDeadline
        exp_alerts: &outlasts
          - exp_labels: {severity: critical, job: a, instance: 'b1:9645'}
            exp_annotations:
              summary: The stop on b1:9645 will reach its deadline before it is safe
              description: Another broker is catching up too slowly. `stepdown drain --status` on that host names it.
              runbook: docs/operating/stop-runbooks.md#a-stop-will-reach-its-deadline
      - {eval_time: 12m, alertname: StepdownWaitOutlastsDeadline, exp_alerts: []}
      - {eval_time: 18m, alertname: StepdownWaitOutlastsDeadline, exp_alerts: *outlasts}

  - name: the gate loses one replica, then the other, and then has no pod at all
    interval: 1m
    input_series:
      - {series: 'up{job="kafka/stepdown-gate", instance="a"}', values: '1 0x9 stale'}
      - {series: 'up{job="kafka/stepdown-gate", instance="b"}', values: '1x4 0x5 stale'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StepdownGateDown, exp_alerts: []}
      - eval_time: 8m
        alertname: StepdownGateDown
        exp_alerts: &gate-down
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No replica of the gate kafka/stepdown-gate is ready
              description: The stops of Kafka's pods fail, or go ahead unchecked. Repair the gate's pods, or set mode=warn.
              runbook: docs/operating/stop-runbooks.md#the-gate-is-down
      - {eval_time: 20m, alertname: StepdownGateDown, exp_alerts: *gate-down}

  - name: one broker crashes twice with a restart of its sidecar in between, and another crashes once
    interval: 1m
    input_series:
      - {series: 'stepdown_broker_crashes_total{job="a", instance="b1:9645"}', values: '0x9 1x9 0x9 1x60'}
      - {series: 'stepdown_broker_crashes_total{job="a", instance="b2:9645"}', values: '5x9 6x80'}
    alert_rule_test:
      - {eval_time: 29m, alertname: StepdownBrokerCrashesRepeatedly, exp_alerts: []}
      - eval_time: 32m
        alertname: StepdownBrokerCrashesRepeatedly
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: 'b1:9645'}
            exp_annotations:
              summary: The broker beside b1:9645 has crashed more than once within an hour
              description: Each crash can lose records written with acks=1. Check its log, and the kernel's for a lack of memory.
              runbook: docs/operating/broker-runbooks.md#a-broker-crashes
      - {eval_time: 75m, alertname: StepdownBrokerCrashesRepeatedly, exp_alerts: []}

  - name: one broker is unwatched until its repair, and another only during a long restart
    interval: 1m
    input_series:
      - {series: 'stepdown_broker_watched{job="a", instance="b1:9645"}', values: '0x39 1x10'}
      - {series: 'stepdown_broker_watched{job="a", instance="b2:9645"}', values: '1x19 0x19 1x10'}
    alert_rule_test:
      - eval_time: 35m
        alertname: StepdownBrokerUnwatched
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: 'b1:9645'}
            exp_annotations:
              summary: The sidecar on b1:9645 would not notice a crash of its broker
              description: A failover would wait for the session timeout. Check that the broker runs, as the same user as the sidecar.
              runbook: docs/operating/broker-runbooks.md#a-broker-crashes
      - {eval_time: 45m, alertname: StepdownBrokerUnwatched, exp_alerts: []}

  - name: a certificate enters its last two weeks, and is renewed
    interval: 1m
    input_series:
      - series: 'stepdown_tls_certificate_expiry_timestamp_seconds{job="a", instance="b1:9644", listener="SSL"}'
        values: '1210200x19 31536000x10'
    alert_rule_test:
      - {eval_time: 5m, alertname: StepdownCertificateExpires, exp_alerts: []}
      - eval_time: 15m
        alertname: StepdownCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: 'b1:9644', listener: SSL}
            exp_annotations:
              summary: The certificate of listener SSL on b1:9644 expires within two weeks
              description: Renew it. If you have, the broker's event tls-reload-failed shows why it keeps the old one.
              runbook: docs/operating/broker-runbooks.md#a-certificate-expires
      - {eval_time: 25m, alertname: StepdownCertificateExpires, exp_alerts: []}
