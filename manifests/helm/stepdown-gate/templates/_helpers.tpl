{{- define "gate.labels" -}}
{app.kubernetes.io/name: stepdown-gate, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{- define "gate.probePod" -}}
stepdown-probe.{{ .Release.Name }}
{{- end }}

{{/* Each manager's pod labels, pod names and node IDs. */}}
{{- define "gate.presets" -}}
{{- $controller := .kraftController | default "kraftcontroller" }}
{{- with required "set cluster to the name of the Kafka resource, or of Bitnami's release" .cluster -}}
strimzi:
  selector:
    matchLabels: {strimzi.io/kind: Kafka, strimzi.io/cluster: {{ quote . }}, strimzi.io/name: "{{ . }}-kafka"}
  pattern: {{ . }}-.+-[0-9]+
  names: "*=0"
bitnami:
  selector:
    matchLabels: {app.kubernetes.io/part-of: kafka, app.kubernetes.io/instance: {{ quote . }}}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [broker, controller-eligible]}
  pattern: {{ . }}(-.+)?-(broker|controller)-[0-9]+
  names: broker=100,controller=0
confluent:
  selector:
    matchExpressions:
      - {key: app, operator: In, values: [{{ quote . }}, {{ quote $controller }}]}
      - {key: type, operator: In, values: [kafka, kraftcontroller]}
  pattern: ({{ . }}|{{ $controller }})-[0-9]+
  names: {{ $controller }}=9990,{{ . }}=0
koperator:
  selector:
    matchLabels: {app: kafka, kafka_cr: {{ quote . }}}
  pattern: {{ . }}(-controller)?-[0-9]+-[a-z0-9]+
  label: brokerId
{{- end }}
{{- end }}

{{/* The preset with the user's changes: selector, pattern, label and names. */}}
{{- define "gate.pods" -}}
{{- $pods := dict }}
{{- with .Values.preset }}
{{- $pods = get (include "gate.presets" $.Values | fromYaml) . }}
{{- end }}
{{- if or .Values.selector.matchLabels .Values.selector.matchExpressions }}
{{- $_ := set $pods "selector" .Values.selector }}
{{- $_ := unset $pods "pattern" }}
{{- end }}
{{- with .Values.podPattern | default $pods.pattern }}
{{- $_ := set $pods "pattern" (printf "^(%s)$" .) }}
{{- $_ := mustRegexMatch $pods.pattern "" }}
{{- end }}
{{- range $method, $value := .Values.nodeId }}
{{- if kindIs "string" $value }}
{{- $_ := set $pods $method $value }}
{{- end }}
{{- end }}
{{- $_ := required "set preset (strimzi, bitnami, confluent or koperator) or selector" $pods.selector }}
{{- /* A guess would block other applications' pods while the gate is down, or let Kafka's pass. */}}
{{- if and (include "gate.failsClosed" .) (not $pods.pattern) }}
{{- fail "selector needs podPattern, because an eviction has no labels: set it to a regular expression for the names of Kafka's pods, such as kafka-[0-9]+" }}
{{- end }}
{{- toJson $pods }}
{{- end }}

{{- define "gate.failurePolicy" -}}
{{ .Values.failurePolicy | default "Fail" }}
{{- end }}

{{/* This and the next are "true" or empty. */}}
{{- define "gate.failsClosed" -}}
{{- if and (eq .Values.mode "enforce") (eq (include "gate.failurePolicy" .) "Fail") }}true{{ end }}
{{- end }}

{{- define "gate.deletions" -}}
{{- if ne (toString .Values.deletions) "false" }}true{{ end }}
{{- end }}

{{/* Takes a label selector, and prints it in kubectl's syntax. */}}
{{- define "gate.selectorText" -}}
{{- $terms := list }}
{{- range $key, $value := .matchLabels }}
{{- $terms = append $terms (printf "%s=%s" $key $value) }}
{{- end }}
{{- range .matchExpressions }}
{{- if has .operator (list "In" "NotIn") }}
{{- $terms = append $terms (printf "%s %s (%s)" .key (lower .operator) (join "," .values)) }}
{{- else }}
{{- $terms = append $terms (printf "%s%s" (ternary "" "!" (eq .operator "Exists")) .key) }}
{{- end }}
{{- end }}
{{- join "," $terms }}
{{- end }}

{{- define "gate.config" -}}
{{- $pods := include "gate.pods" . | fromJson }}
{{- $config := dict
  "broker.kind" "kafka"
  "broker.unit" ""
  "bootstrap.servers" (required "set kafka.bootstrap to host:port" .Values.kafka.bootstrap)
  "http.listener" ":9645"
  "exit.delay" "5s"
  "control.socket" "/dev/shm/stepdown.sock"
  "state.dir" "/dev/shm"
  "gate.listener" (printf ":%d" (int .Values.webhook.port))
  "gate.namespace" .Release.Namespace
  "gate.selector" (include "gate.selectorText" $pods.selector)
  "gate.id.label" ($pods.label | default "")
  "gate.id.names" ($pods.names | default "")
  "gate.mode" .Values.mode
  "gate.deletions" (not (empty (include "gate.deletions" .)))
  "gate.failure.policy" (include "gate.failurePolicy" . | lower)
  "gate.probe.pod" (include "gate.probePod" .)
  "gate.tls.cert.file" "/etc/stepdown/webhook/tls.crt"
  "gate.tls.key.file" "/etc/stepdown/webhook/tls.key" }}
{{- if and $pods.pattern (eq (get $config "gate.failure.policy") "fail") }}
{{- $_ := set $config "gate.pod.pattern" $pods.pattern }}
{{- end }}
{{- with .Values.waitExits }}
{{- $_ := set $config "wait.exits" . }}
{{- end }}
{{- with .Values.leavingTaints }}
{{- $_ := set $config "gate.leaving.taints" (join "," .) }}
{{- end }}
{{- if .Values.webhook.clientCA }}
{{- $_ := set $config "gate.tls.client.ca.file" "/etc/stepdown/client-ca.crt" }}
{{- else }}
{{- $_ := set $config "gate.token.file" "/etc/stepdown/webhook/token" }}
{{- end }}
{{- if and .Values.kafka.strimziUser (or .Values.kafka.secretName (ne .Values.preset "strimzi")) }}
{{- fail "kafka.strimziUser needs the strimzi preset, and excludes kafka.secretName" }}
{{- else if .Values.kafka.strimziUser }}
{{- $_ := set $config "client.properties" "/etc/stepdown/client.properties" }}
{{- else if .Values.kafka.secretName }}
{{- $_ := set $config "client.properties" "/etc/kafka-client/client.properties" }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- $_ := set $config $key $value }}
{{- end -}}
sidecar.yaml: |
  {{- range $key, $value := $config }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
{{- with .Values.webhook.clientCA }}
client-ca.crt: {{ toJson . }}
{{- end }}
{{- if .Values.kafka.strimziUser }}
client.properties: |
  ssl.ca.location=/etc/kafka-ca
  {{- if eq .Values.kafka.strimziAuthentication "tls" }}
  security.protocol=SSL
  ssl.certificate.location=/etc/kafka-client/user.crt
  ssl.key.location=/etc/kafka-client/user.key
  {{- else }}
  security.protocol=SASL_SSL
  sasl.mechanism=SCRAM-SHA-512
  config.providers=directory
  config.providers.directory.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
  sasl.jaas.config=${directory:/etc/kafka-client:sasl.jaas.config}
  {{- end }}
{{- end }}
{{- end }}
