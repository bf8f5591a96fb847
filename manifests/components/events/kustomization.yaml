# The sidecar reports drains as events of its pod (`kubectl describe pod stepdown-0`).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: StatefulSet
      name: stepdown
    path: sidecar.yaml
  - target:
      kind: Role
      name: stepdown
    patch: |
      - op: add
        path: /rules/-
        value: {apiGroups: [""], resources: [events], verbs: [create]}
