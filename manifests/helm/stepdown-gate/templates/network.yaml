{{- if (.Values.networkPolicy | default dict).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
spec:
  podSelector:
    matchLabels: {{ include "gate.labels" . }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: {{ .Values.webhook.port }}}]
      from: {{ .Values.networkPolicy.webhookFrom | default list | toJson }}
    - ports: [{port: 9645}]
      from: {{ .Values.networkPolicy.statusFrom | default list | toJson }}
  {{- /* The addresses of the API server, of DNS and of the brokers' listeners are not known here. */}}
  egress: [{}]
{{- end }}
