{{/* What the gate's pods share with those that verify it, so that both reach Kafka in the same way. */}}

{{/* Each pod carries its configuration, so a failed upgrade cannot change that of the working replicas. */}}
{{- define "gate.podAnnotations" -}}
{{- $annotations := dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "true" }}
{{- range $path, $text := include "gate.config" . | fromYaml }}
{{- $_ := set $annotations (printf "stepdown/%s" $path) $text }}
{{- end }}
{{- merge $annotations (.Values.podAnnotations | default dict) | toYaml }}
{{- end }}

{{- define "gate.podSpec" -}}
serviceAccountName: {{ .Release.Name }}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
priorityClassName: {{ quote .Values.priorityClassName }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- if .Values.hostNetwork }}
hostNetwork: true
dnsPolicy: ClusterFirstWithHostNet
{{- end }}
{{- end }}

{{/* It writes only to /dev/shm, because `kubectl drain` refuses to evict a pod that has an emptyDir. */}}
{{- define "gate.container" -}}
image: {{ required "set image to the image of manifests/Containerfile" .Values.image | quote }}
command: [/usr/sbin/stepdown-sidecar]
resources: {{ toJson .Values.resources }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
volumeMounts:
  - {name: config, mountPath: /etc/stepdown, readOnly: true}
  {{- if or .Values.kafka.secretName .Values.kafka.strimziUser }}
  - {name: kafka, mountPath: /etc/kafka-client, readOnly: true}
  {{- end }}
  {{- if .Values.kafka.strimziUser }}
  - {name: kafka-ca, mountPath: /etc/kafka-ca, readOnly: true}
  {{- end }}
{{- end }}

{{/* The last lines are the sources of the volume `config`, to which the caller may add. */}}
{{- define "gate.volumes" -}}
{{- $kafka := .Values.kafka }}
{{- if $kafka.secretName }}
- {name: kafka, secret: {secretName: {{ quote $kafka.secretName }}}}
{{- else if $kafka.strimziUser }}
- name: kafka
  projected:
    sources:
      - secret: {name: {{ quote $kafka.strimziUser }}}
{{- /* While Strimzi replaces its CA's key, brokers use either ca.crt or ca-DATE.crt. */}}
- {name: kafka-ca, secret: {secretName: {{ .Values.cluster }}-cluster-ca-cert}}
{{- end }}
- name: config
  projected:
    sources:
      - downwardAPI:
          items:
            {{- range $path, $_ := include "gate.config" . | fromYaml }}
            - {path: {{ $path }}, fieldRef: {fieldPath: "metadata.annotations['stepdown/{{ $path }}']"}}
            {{- end }}
{{- end }}
