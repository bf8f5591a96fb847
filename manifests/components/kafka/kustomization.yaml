# Adds the sidecar to an existing Apache Kafka StatefulSet; see docs/operating/kafka.md. Needs Kubernetes 1.29.
# Label the StatefulSet and its headless Service with stepdown/kafka=true.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: StatefulSet
      labelSelector: stepdown/kafka=true
    path: statefulset.yaml
  # A terminating pod waits for its turn, and its peers must still reach it meanwhile.
  - target:
      kind: Service
      labelSelector: stepdown/kafka=true
    patch: |
      - op: add
        path: /spec/publishNotReadyAddresses
        value: true
