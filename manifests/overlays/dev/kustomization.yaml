# One node, one broker, one ZooKeeper without a disk: to try things on, not to keep anything.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../base, zookeeper.yaml]
configMapGenerator:
  - name: stepdown
    behavior: merge
    files: [broker.yaml]
patches:
  - target:
      kind: StatefulSet
      name: stepdown
    patch: |
      - op: replace
        path: /spec/replicas
        value: 1
      - op: replace
        path: /spec/updateStrategy/type
        value: RollingUpdate
      - op: replace
        path: /spec/template/spec/terminationGracePeriodSeconds
        value: 90
      - op: remove
        path: /spec/template/spec/topologySpreadConstraints
      - op: remove
        path: /spec/template/spec/affinity
      - op: replace
        path: /spec/template/spec/containers/0/resources/requests
        value: {cpu: 50m, memory: 128Mi}
      - op: replace
        path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage
        value: 1Gi
transformers: [../../budget]
