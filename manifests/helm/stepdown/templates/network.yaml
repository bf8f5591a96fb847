{{- define "stepdown.egress" -}}
{{- $zookeeperPorts := list }}
{{- range include "stepdown.zookeeperConnect" . | splitList "/" | first | splitList "," }}
{{- $zookeeperPorts = append $zookeeperPorts (regexFind ":[0-9]+$" (trim .) | trimPrefix ":" | default "2181") }}
{{- end -}}
- ports:
    - {port: 53, protocol: UDP}
    - port: 53
    - {port: 5353, protocol: UDP}
    - port: 5353
    {{- range uniq $zookeeperPorts }}
    - port: {{ . }}
    {{- end }}
    - port: 9092
    - port: 9644
- ports: [{port: 443}, {port: 6443}, {port: 8443}, {port: 16443}]
{{- range .Values.networkPolicy.extraEgress }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  podSelector:
    matchLabels: {{- include "stepdown.brokerLabels" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 9092}, {port: 9645}]
    - from:
        - podSelector: {matchLabels: {app.kubernetes.io/name: stepdown}}
        - namespaceSelector: {matchLabels: {stepdown/admin: allowed}}
      ports: [{port: 9644}]
    {{- if .Values.evictionGate.enabled }}
    - ports: [{port: 9443}]
    {{- end }}
    {{- if include "stepdown.externalAddress" . }}
    - ports: [{port: 9094}]
    {{- end }}
  egress: {{- include "stepdown.egress" . | nindent 4 }}
{{- end }}
