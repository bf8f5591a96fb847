{{- $labels := include "stepdown.brokerLabels" . }}
apiVersion: v1
kind: Service
metadata:
  name: stepdown-brokers
  namespace: {{ quote $.Release.Namespace }}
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
spec:
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
{{- if .Values.external.domain }}
{{- $external := .Values.external }}
{{- range until (int .Values.replicas) }}
{{- $name := dict "external-dns.alpha.kubernetes.io/hostname" (printf "stepdown-%d.%s" . $external.domain) }}
---
apiVersion: v1
kind: Service
metadata:
  name: stepdown-{{ . }}-external
  namespace: {{ quote $.Release.Namespace }}
  annotations: {{ merge $name $external.annotations | toJson }}
spec:
  type: {{ $external.serviceType }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  publishNotReadyAddresses: true  # a draining broker still leads partitions
  selector: {{- $labels | nindent 4 }}
    statefulset.kubernetes.io/pod-name: stepdown-{{ . }}
  ports:
    - {name: external, port: 9094, targetPort: external}
{{- end }}
{{- end }}
