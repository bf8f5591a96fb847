# The permissions that `stepdown roll --statefulset stepdown` needs. Apply this in the brokers' namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown-roll
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown-roll
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [stepdown, stepdown-zookeeper]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, delete]  # delete only for broken pods, for the chart's ZooKeeper, and for --delete
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]  # to report why a pod is not created
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown-roll
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: stepdown-roll
subjects:
  - kind: ServiceAccount
    name: stepdown-roll
