{{- include "stepdown.imply" . -}}
{{- $labels := include "stepdown.brokerLabels" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  annotations:
    stepdown/protocol: {{ include "stepdown.protocol" . }}
    stepdown/roll-job: stepdown-roll-{{ include "stepdown.jobSuffix" . }}
    stepdown/roll-resources: {{ toJson (.Values.roll).resources | quote }}
    {{- with include "stepdown.overriddenKeys" . }}
    stepdown/overridden-keys: {{ quote . }}
    {{- end }}
    {{- if not .Values.zookeeper.connect }}
    stepdown/zookeeper: stepdown-zookeeper
    {{- end }}
spec:
  serviceName: stepdown-brokers
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template: {{- include "stepdown.pod" . | nindent 4 }}
  volumeClaimTemplates: {{- include "stepdown.claim" .Values.storage | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  {{- /* A budget knows no racks, so only the gate makes a higher number safe. */}}
  maxUnavailable: {{ and .Values.evictionGate.enabled (get .Values.config "drain.slot.max.unavailable") | default 1 | int }}
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {{- $labels | nindent 6 }}
