{{- if .Values.monitoring.enabled }}
{{- $job := printf "%s/%s" .Release.Namespace .Release.Name }}
{{- /* The operator names the job NAMESPACE/NAME. */}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {{ include "gate.labels" . }}
  podMetricsEndpoints:
    - port: status
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  {{- .Files.Get "alerts.yaml" | replace "kafka/stepdown-gate" $job | fromYaml | toYaml | nindent 2 }}
{{- end }}
