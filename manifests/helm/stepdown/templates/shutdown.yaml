{{- /* `kubectl apply` knows no hooks, so rendered manifests must not have this one. */}}
{{- if and (include "stepdown.seesCluster" .) (gt (int .Values.replicas) 0) }}
{{- $hook := dict "helm.sh/hook" "pre-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $labels := dict "app.kubernetes.io/name" "stepdown-upgrade" "app.kubernetes.io/component" "shutdown" }}
{{- /* A failed installation may lack the other accounts. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown-shutdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  annotations: {{ merge (dict) $hook ((.Values.serviceAccount).annotations | default dict) | toJson }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown-shutdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  annotations: {{ toJson $hook }}
rules:
  - {apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [stepdown], verbs: [patch]}
  - {apiGroups: [batch], resources: [jobs], resourceNames: [stepdown-shutdown], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown-shutdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  annotations: {{ toJson $hook }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: stepdown-shutdown}
subjects:
  - {kind: ServiceAccount, name: stepdown-shutdown, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: stepdown-shutdown
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "stepdown.labels" (list . $labels) }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1") $hook | toJson }}
spec:
  backoffLimit: 1
  activeDeadlineSeconds: 240  # within Helm's timeout, so that it cannot start later and stop another release
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels: {{ include "stepdown.labels" (list . $labels .Values.podLabels) }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "stepdown.jobPod" . | nindent 6 }}
      serviceAccountName: stepdown-shutdown
      containers:
        - name: shutdown
          image: {{ quote .Values.image }}
          command: [/bin/bash, -euc, {{ include "stepdown.script" (list . "call-api" "shut-down") }}]
          env:
            - {name: POD_NAMESPACE, value: {{ quote .Release.Namespace }}}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ include "stepdown.containerSecurity" . }}
          resources: {{ toJson (.Values.roll).resources }}
{{- end }}
