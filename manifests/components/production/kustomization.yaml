# The session timeout and the memory limit of `helm install`; see docs/operating/kubernetes.md.
# They are not in the base, because an existing cluster may depend on a longer timeout or on more memory.
# These variables take precedence over broker.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: stepdown
      spec:
        template:
          spec:
            containers:
              - name: broker
                env:
                  - name: STEPDOWN_ZOOKEEPER_SESSION_TIMEOUT_MS
                    value: "6000"
                  - name: STEPDOWN_MEMORY_LIMIT_BYTES
                    valueFrom: {resourceFieldRef: {resource: limits.memory}}
                resources:
                  limits: {memory: 2Gi}
  # Each broker needs a node of its own. During a drain, it waits for one rather than join another broker.
  - target: {kind: StatefulSet, name: stepdown}
    patch: |
      - op: add
        path: /spec/template/spec/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution
        value:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app.kubernetes.io/name: stepdown, app.kubernetes.io/component: broker}
