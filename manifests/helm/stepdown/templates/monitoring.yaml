{{- include "stepdown.imply" . -}}
{{- if .Values.monitoring.enabled }}
{{- /* The operator names the job NAMESPACE/stepdown: one per cluster, as the alert rules require. */}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "stepdown.labels" (list $ $.Values.monitoring.labels) }}
spec:
  selector:
    matchLabels: {{- include "stepdown.brokerLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      {{- with (.Values.admin).secretName }}
      {{- /* Without the token, a broker with an authorizer names no topic or group. */}}
      authorization: {credentials: {name: {{ quote . }}, key: token}}
      {{- end }}
    - port: status
{{- if not .Values.zookeeper.connect }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: stepdown-zookeeper
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "stepdown.labels" (list $ $.Values.monitoring.labels) }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: stepdown-zookeeper}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
{{- end }}
{{- with .Values.monitoring.rules }}
{{- $groups := required "monitoring.rules has no groups: use --set-file monitoring.rules=docs/monitoring/alerts.yaml" (fromYaml .).groups }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "stepdown.labels" (list $ $.Values.monitoring.labels) }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
