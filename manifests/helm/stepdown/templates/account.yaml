{{- include "stepdown.imply" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  {{- include "stepdown.accountAnnotations" . }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get]}
  - {apiGroups: [""], resources: [namespaces, pods], verbs: [get]}
  {{- with (.Values.admin).secretName }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote . }}], verbs: [get]}
  {{- end }}
  {{- if .Values.events }}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  {{- end }}
  {{- if include "stepdown.gatesZookeeper" . }}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [stepdown-zookeeper], verbs: [get, create, update]}
  {{- end }}
  {{- if or .Values.sasl.secretName .Values.zookeeper.secretName (include "stepdown.gatesZookeeper" .) }}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  {{- end }}
{{- if or .Values.sasl.secretName .Values.zookeeper.secretName }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [stepdown-in-use], verbs: [get, patch]}
---
# The pods store the credentials that they share here.
apiVersion: v1
kind: Secret
metadata:
  name: stepdown-in-use
  annotations:  # the volumes outlast the release, and their znodes need this digest
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Delete=false
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: stepdown}
subjects:
  - {kind: ServiceAccount, name: stepdown, namespace: {{ quote .Release.Namespace }}}
{{- if or .Values.racks.nodeLabel .Values.evictionGate.leavingTaints (include "stepdown.gatesZookeeper" .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: stepdown-racks-{{ .Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: stepdown-racks-{{ .Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: stepdown-racks-{{ .Release.Namespace }}}
subjects:
  - {kind: ServiceAccount, name: stepdown, namespace: {{ quote .Release.Namespace }}}
{{- end }}
