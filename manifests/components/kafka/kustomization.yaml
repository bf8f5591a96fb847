# Adds the sidecar to an existing Apache Kafka StatefulSet; see docs/reference/gate-setups.md.
# Needs Kubernetes 1.29.
# Label the StatefulSet and its headless Service with stepdown/kafka=true.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # A patch cannot compare values, but a selector can. So the StatefulSet's own grace period is saved in a label,
  # and is restored below if it is longer than the component's.
  - target:
      kind: StatefulSet
      labelSelector: stepdown/kafka=true
    patch: |
      - op: copy
        from: /spec/template/spec/terminationGracePeriodSeconds
        path: /spec/stepdownGracePeriod
      - op: copy
        from: /spec/stepdownGracePeriod
        path: /metadata/labels/stepdown~1grace-period
  - target:
      kind: StatefulSet
      labelSelector: stepdown/kafka=true
    path: statefulset.yaml
  - target:
      kind: StatefulSet
      labelSelector: stepdown/kafka=true,stepdown/grace-period!=null,stepdown/grace-period>840
    patch: |
      - op: copy
        from: /spec/stepdownGracePeriod
        path: /spec/template/spec/terminationGracePeriodSeconds
  - target:
      kind: StatefulSet
      labelSelector: stepdown/kafka=true
    patch: |
      - op: add
        path: /spec/stepdownGracePeriod
        value: 0
      - op: remove
        path: /spec/stepdownGracePeriod
      - op: add
        path: /metadata/labels/stepdown~1grace-period
        value: "0"
      - op: remove
        path: /metadata/labels/stepdown~1grace-period
  # A terminating pod waits for its turn, and its peers must still reach it meanwhile.
  - target:
      kind: Service
      labelSelector: stepdown/kafka=true
    patch: |
      - op: add
        path: /spec/publishNotReadyAddresses
        value: true
