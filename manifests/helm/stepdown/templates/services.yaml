{{- $labels := include "stepdown.brokerLabels" . }}
apiVersion: v1
kind: Service
metadata:
  name: stepdown-brokers
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: admin, port: 9644, targetPort: admin}
---
apiVersion: v1
kind: Service
metadata:
  name: stepdown-bootstrap
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
{{- if include "stepdown.externalAddress" . }}
{{- $external := .Values.external }}
{{- $firstPort := int $external.firstNodePort }}
{{- $services := list }}
{{- range until (int .Values.replicas) }}
{{- $services = append $services (dict "name" (print "stepdown-" .) "isPod" true "nodePort" (add $firstPort .)) }}
{{- end }}
{{- if $external.bootstrap }}
{{- $services = append $services (dict "name" "stepdown-bootstrap" "nodePort" (sub $firstPort 1)) }}
{{- end }}
{{- range $services }}
{{- $annotations := dict }}
{{- if $external.domain }}
{{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" (printf "%s.%s" .name $external.domain) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-external
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  annotations: {{ merge $annotations $external.annotations | toJson }}
spec:
  type: {{ $external.serviceType }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  publishNotReadyAddresses: true  # a draining broker still leads partitions
  selector: {{- $labels | nindent 4 }}
    {{- if .isPod }}
    statefulset.kubernetes.io/pod-name: {{ .name }}
    {{- end }}
  ports:
    - {name: external, port: 9094, targetPort: external{{ if eq $external.serviceType "NodePort" }}, nodePort: {{ .nodePort }}{{ end }}}
{{- end }}
{{- end }}
