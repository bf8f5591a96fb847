# The gate's own alerts. The chart replaces the job "kafka/stepdown-gate" with its namespace and release.
groups:
  - name: stepdown-gate
    rules:
      - alert: StepdownGateStopBlocked
        expr: max by (job, kafka_pod) (stepdown_gate_stop_blocked_seconds{job="kafka/stepdown-gate"}) > 600
        labels: {severity: critical}
        annotations:
          summary: "The stop of {{ $labels.kafka_pod }} is blocked, and nothing ahead of it makes progress"
          description: The pod keeps running. Its Event StopRejected names the cause and the way out.
          runbook: docs/operating/stop-runbooks.md#a-stop-waits

      - alert: StepdownGateStopNotRetried
        expr: max by (job, kafka_pod) (stepdown_gate_stop_unretried_seconds{job="kafka/stepdown-gate"}) > 120
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kafka_pod }} may stop now, but its controller has not retried the deletion"
          description: If the stop is still wanted, run `kubectl delete pod {{ $labels.kafka_pod }}`. The gate checks that too.
          runbook: docs/operating/stop-runbooks.md#a-safe-stop-is-not-retried

      - alert: StepdownGateDown
        expr: absent(up{job="kafka/stepdown-gate"} == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No replica of the gate kafka/stepdown-gate is ready
          description: The stops of Kafka's pods fail, or go ahead unchecked. Repair the gate's pods, or set mode=warn.
          runbook: docs/operating/stop-runbooks.md#the-gate-is-down
