{{/* The files in /etc/stepdown, as YAML by name. */}}
{{- define "stepdown.files" -}}
{{- $broker := dict "listeners" "PLAINTEXT://:9092" "admin.listener" ":9644" "log.dirs" "/var/lib/stepdown-broker/data"
  "zookeeper.connect" (include "stepdown.zookeeperConnect" .) }}
{{- $sidecar := dict "admin.endpoints" "http://127.0.0.1:9644,http://stepdown-brokers:9644" "http.listener" ":9645" }}
{{- if (.Values.admin).secretName }}
{{- $_ := set $broker "admin.token.file" "/etc/stepdown-admin/token" }}
{{- $_ := set $sidecar "admin.token.file" "/etc/stepdown-admin/token" }}
{{- end }}
{{- if .Values.zookeeper.secretName }}
{{- $_ := set $broker "zookeeper.digest.file" "/etc/stepdown-zookeeper/digest" }}
{{- end }}
{{- if .Values.external.tlsSecretName }}
{{- $_ := set $broker "listener.name.external.ssl.certificate.location" "/etc/stepdown-external-tls/tls.crt" }}
{{- $_ := set $broker "listener.name.external.ssl.key.location" "/etc/stepdown-external-tls/tls.key" }}
{{- end }}
broker.yaml: |
  {{- mergeOverwrite $broker .Values.config | toYaml | nindent 2 }}
sidecar.yaml: |
  {{- mergeOverwrite $sidecar .Values.sidecarConfig | toYaml | nindent 2 }}
{{- if ne (include "stepdown.protocol" .) "PLAINTEXT" }}
client.properties: |
  security.protocol={{ include "stepdown.protocol" . }}
  {{- if .Values.tls.secretName }}
  ssl.ca.location=/etc/stepdown-tls/ca.crt
  ssl.certificate.location=/etc/stepdown-tls/tls.crt
  ssl.key.location=/etc/stepdown-tls/tls.key
  {{- end }}
  {{- if .Values.sasl.secretName }}
  config.providers=env
  config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
  sasl.mechanism=SCRAM-SHA-512
  sasl.username=broker
  sasl.password=${env:BROKER_PASSWORD}
  {{- end }}
{{- end }}
{{- end }}

{{/* A pod carries its files as annotations, so it keeps those of its own revision for as long as it exists. */}}
{{- define "stepdown.configAnnotations" -}}
stepdown/stop-timeout: {{ int .Values.terminationGracePeriodSeconds }}s
{{- range $name, $text := include "stepdown.files" . | fromYaml }}
stepdown/{{ $name }}: {{ toJson $text }}
{{- end }}
{{- end }}

{{/* The volumes, their mounts and the variables that a broker's configuration refers to. The Jobs have them too. */}}
{{- define "stepdown.configVolumes" -}}
- name: config
  downwardAPI:
    items:
      {{- range $name, $_ := include "stepdown.files" . | fromYaml }}
      - {path: {{ $name }}, fieldRef: {fieldPath: "metadata.annotations['stepdown/{{ $name }}']"}}
      {{- end }}
{{- /* With the keys listed, the pod's events name a missing one. */}}
{{- with .Values.tls.secretName }}
- name: tls
  secret:
    secretName: {{ quote . }}
    items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
{{- end }}
{{- with .Values.external.tlsSecretName }}
- {name: external-tls, secret: {secretName: {{ quote . }}, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}}
{{- end }}
{{- with (.Values.admin).secretName }}
- {name: admin-token, secret: {secretName: {{ quote . }}, items: [{key: token, path: token}]}}
{{- end }}
{{- with .Values.zookeeper.secretName }}
- {name: zookeeper-digest, secret: {secretName: {{ quote . }}, items: [{key: digest, path: digest}]}}
{{- end }}
{{- range .Values.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "stepdown.sidecarMounts" -}}
- {name: config, mountPath: /etc/stepdown, readOnly: true}
{{- if (.Values.admin).secretName }}
- {name: admin-token, mountPath: /etc/stepdown-admin, readOnly: true}
{{- end }}
{{- range .Values.extraVolumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "stepdown.brokerMounts" -}}
{{ include "stepdown.sidecarMounts" . }}
{{- if .Values.tls.secretName }}
- {name: tls, mountPath: /etc/stepdown-tls, readOnly: true}
{{- end }}
{{- if .Values.external.tlsSecretName }}
- {name: external-tls, mountPath: /etc/stepdown-external-tls, readOnly: true}
{{- end }}
{{- if .Values.zookeeper.secretName }}
- {name: zookeeper-digest, mountPath: /etc/stepdown-zookeeper, readOnly: true}
{{- end }}
{{- end }}

{{/* What scripts/follow-secrets has adopted. It is missing before the first pod has started. */}}
{{- define "stepdown.inUseEnv" -}}
- {name: PASSWORD_IN_USE, valueFrom: {secretKeyRef: {name: stepdown-in-use, key: broker, optional: true}}}
- {name: DIGEST_IN_USE, valueFrom: {secretKeyRef: {name: stepdown-in-use, key: digest, optional: true}}}
{{- end }}

{{/* Follows the variable POD_NAMESPACE. */}}
{{- define "stepdown.gateEnv" -}}
- {name: STEPDOWN_SIDECAR_GATE_LISTENER, value: ":9443"}
- {name: STEPDOWN_SIDECAR_GATE_STATEFULSET, value: $(POD_NAMESPACE)/stepdown}
- {name: STEPDOWN_SIDECAR_GATE_TLS_CERT_FILE, value: /etc/stepdown-gate/tls.crt}
- {name: STEPDOWN_SIDECAR_GATE_TLS_KEY_FILE, value: /etc/stepdown-gate/tls.key}
- {name: STEPDOWN_SIDECAR_GATE_TOKEN_FILE, value: /etc/stepdown-gate-token/token}
{{- end }}

{{- define "stepdown.gateMounts" -}}
- {name: gate-certificate, mountPath: /etc/stepdown-gate, readOnly: true}
- {name: gate-token, mountPath: /etc/stepdown-gate-token, readOnly: true}
{{- end }}

{{- define "stepdown.gateVolumes" -}}
- {name: gate-certificate, secret: {secretName: {{ .Values.evictionGate.secretName | default "stepdown-gate" | quote }}}}
- {name: gate-token, secret: {secretName: stepdown-gate-token}}
{{- end }}

{{/* Follows the variable POD_NAME, and with SASL also BROKER_PASSWORD. */}}
{{- define "stepdown.brokerEnv" -}}
{{- $protocol := include "stepdown.protocol" . }}
{{- $external := include "stepdown.externalAddress" . -}}
- {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
{{- if contains "HOST_IP" $external }}
- {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
{{- end }}
- {name: STEPDOWN_BROKER_NAME, value: $(POD_NAME)}
- name: STEPDOWN_ADVERTISED_LISTENERS
  value: {{ $protocol }}://$(POD_NAME).stepdown-brokers.$(POD_NAMESPACE).svc:9092{{ with $external }},EXTERNAL://{{ . }}{{ end }}
{{- if or $external (ne $protocol "PLAINTEXT") }}
- {name: STEPDOWN_LISTENERS, value: "{{ $protocol }}://:9092{{ if $external }},EXTERNAL://:9094{{ end }}"}
- {name: STEPDOWN_INTER_BROKER_LISTENER_NAME, value: {{ $protocol }}}
{{- end }}
{{- if $external }}
- {name: STEPDOWN_LISTENER_SECURITY_PROTOCOL_MAP, value: "{{ $protocol }}:{{ $protocol }},EXTERNAL:{{ $protocol }}"}
{{- end }}
{{- if ne $protocol "PLAINTEXT" }}
- {name: STEPDOWN_COMMAND_CONFIG, value: /etc/stepdown/client.properties}
{{- end }}
{{- if .Values.tls.secretName }}
- {name: STEPDOWN_SSL_CERTIFICATE_LOCATION, value: /etc/stepdown-tls/tls.crt}
- {name: STEPDOWN_SSL_KEY_LOCATION, value: /etc/stepdown-tls/tls.key}
- {name: STEPDOWN_SSL_TRUSTSTORE_LOCATION, value: /etc/stepdown-tls/ca.crt}
{{- /* Commands then connect to the brokers' advertised names, which the certificate covers, instead of 127.0.0.1. */}}
- {name: STEPDOWN_ENDPOINTS, value: "http://127.0.0.1:9644,http://stepdown-brokers:9644"}
{{- /* Their queries then skip sidecar.yaml, and the default deadline would exceed the grace period. */}}
- {name: STEPDOWN_SIDECAR_DRAIN_DEADLINE, value: {{ get .Values.sidecarConfig "drain.deadline" | default 0 | toJson | trimAll `"` | quote }}}
{{- end }}
{{- if .Values.sasl.secretName }}
{{- /* The brokers log in to each other with SCRAM-SHA-512. */}}
{{- $mechanisms := get .Values.config "sasl.enabled.mechanisms" | toString }}
- {name: STEPDOWN_SASL_ENABLED_MECHANISMS, value: {{ contains "SCRAM-SHA-512" $mechanisms | ternary $mechanisms "SCRAM-SHA-256,SCRAM-SHA-512" | quote }}}
- {name: STEPDOWN_SASL_MECHANISM_INTER_BROKER_PROTOCOL, value: SCRAM-SHA-512}
- name: STEPDOWN_SASL_JAAS_CONFIG
  value: ScramLoginModule required username="broker" password="$(BROKER_PASSWORD)";
{{- end }}
- {name: STEPDOWN_SIDECAR_BROKER_NAME, value: $(POD_NAME)}
- name: STEPDOWN_SIDECAR_STOP_TIMEOUT
  valueFrom: {fieldRef: {fieldPath: "metadata.annotations['stepdown/stop-timeout']"}}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* The keys that a variable of the chart overrides. */}}
{{- define "stepdown.overriddenKeys" -}}
{{- $keys := list }}
{{- $spec := (include "stepdown.pod" . | fromYaml).spec }}
{{- $variables := ternary dict (dict "STEPDOWN_BROKER_RACK" "") (empty .Values.racks.nodeLabel) }}
{{- range concat (first $spec.containers).env (last $spec.initContainers).env }}
{{- $_ := set $variables .name (.value | default "") }}
{{- end }}
{{- range .Values.extraEnv }}
{{- $_ := unset $variables .name }}
{{- end }}
{{- range $file, $prefix := dict "config" "STEPDOWN_" "sidecarConfig" "STEPDOWN_SIDECAR_" }}
{{- range $key, $value := get $.Values $file }}
{{- $name := print $prefix (upper $key | replace "." "_") }}
{{- if and $value (hasKey $variables $name) (ne (get $variables $name) (toJson $value | trimAll `"`)) }}
{{- $keys = append $keys (printf "%s in %s" $key $file) }}
{{- end }}
{{- end }}
{{- end }}
{{- join ", " $keys }}
{{- end }}
