{{- include "stepdown.imply" . }}
{{- with .Values.tls.issuerRef }}
{{- $namespace := $.Release.Namespace }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: stepdown
  namespace: {{ quote $namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  secretName: {{ quote $.Values.tls.secretName }}
  issuerRef: {{ toJson . }}
  commonName: stepdown-bootstrap
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames:
    - "*.stepdown-brokers.{{ $namespace }}.svc"
    - stepdown-bootstrap
    - stepdown-bootstrap.{{ $namespace }}
    - stepdown-bootstrap.{{ $namespace }}.svc
    - stepdown-bootstrap.{{ $namespace }}.svc.cluster.local
    {{- if and $.Values.external.domain (not $.Values.external.tlsSecretName) }}
    - "*.{{ $.Values.external.domain }}"
    {{- end }}
{{- end }}
