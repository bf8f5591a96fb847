{{- include "stepdown.imply" . -}}
{{- /* Only pods of chart 0.4 and earlier read this ConfigMap. While one exists, it keeps their settings. */}}
{{- $data := include "stepdown.files" . | fromYaml }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace "stepdown" }}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- if and $installed (hasKey (.metadata.annotations | default dict) "stepdown/config-checksum") }}
{{- $data = $installed.data }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  {{- with include "stepdown.sessionTimeout" . }}
  annotations: {stepdown/session-timeout-ms: {{ quote . }}}
  {{- end }}
data: {{- toYaml $data | nindent 2 }}
