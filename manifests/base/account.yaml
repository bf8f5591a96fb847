# The preStop hook reads whether its pod will be replaced, or whether the whole cluster is being stopped.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get]
  - apiGroups: [""]
    resources: [namespaces, pods]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: stepdown
subjects:
  - kind: ServiceAccount
    name: stepdown
