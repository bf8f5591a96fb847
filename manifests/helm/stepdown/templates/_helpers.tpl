{{- define "stepdown.brokerLabels" -}}
app.kubernetes.io/name: stepdown
app.kubernetes.io/component: broker
{{- end }}

{{- define "stepdown.protocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* Whether every Kafka listener requires a password or a client certificate: "true" or empty. */}}
{{- define "stepdown.requiresLogins" -}}
{{- $certificates := .Values.tls.secretName }}
{{- range list "ssl" (and (include "stepdown.externalAddress" .) "external") | compact }}
{{- $auth := get $.Values.config (printf "listener.name.%s.ssl.client.auth" .) | default (get $.Values.config "ssl.client.auth") }}
{{- $certificates = and $certificates (eq (toString $auth) "required") }}
{{- end }}
{{- if or .Values.sasl.secretName $certificates }}true{{ end }}
{{- end }}

{{/* What a broker advertises to external clients; empty without that listener. With node ports, it is broker 0's port. */}}
{{- define "stepdown.externalAddress" -}}
{{- with .Values.external }}
{{- if eq .serviceType "NodePort" }}
{{- ternary "$(HOST_IP)" (print "$(POD_NAME)." .domain) (empty .domain) }}:{{ int .firstNodePort }}
{{- else if .domain }}$(POD_NAME).{{ .domain }}:9094
{{- end }}
{{- end }}
{{- end }}

{{/* Whether upgrades have a roll Job: "true" or empty. */}}
{{- define "stepdown.rolls" -}}
{{- if ne (toString (.Values.roll).automatic) "false" }}true{{ end }}
{{- end }}

{{/* Whether the gate checks the stops of the release's own ZooKeeper: "true" or empty. */}}
{{- define "stepdown.gatesZookeeper" -}}
{{- if and .Values.evictionGate.enabled (not .Values.zookeeper.connect) }}true{{ end }}
{{- end }}

{{- define "stepdown.zookeeperConnect" -}}
{{- $servers := list }}
{{- range until 3 }}
{{- $servers = append $servers (printf "stepdown-zookeeper-%d.stepdown-zookeeper.%s.svc:2181" . $.Release.Namespace) }}
{{- end }}
{{- .Values.zookeeper.connect | default (join "," $servers) }}
{{- end }}

{{- define "stepdown.podSecurity" -}}
{{- /* Helm keeps the nulls in a parent chart's values. */}}
{{- $context := dict }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $context $key $value }}
{{- end }}
{{- end }}
{{- toJson $context }}
{{- end }}

{{- define "stepdown.containerSecurity" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* The next two continue an object's metadata. */}}
{{- define "stepdown.commonLabels" }}
{{- with .Values.commonLabels }}
  labels: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "stepdown.accountAnnotations" }}
{{- with (.Values.serviceAccount).annotations }}
  annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Takes the root and maps of labels, of which the first wins. */}}
{{- define "stepdown.labels" -}}
{{- $labels := dict }}
{{- range append (rest .) (first .).Values.commonLabels | compact }}
{{- $labels = merge $labels . }}
{{- end }}
{{- toJson $labels }}
{{- end }}

{{/* Takes the root and the names of scripts, and joins them as one quoted string. */}}
{{- define "stepdown.script" -}}
{{- $text := "" }}
{{- range rest . }}
{{- $text = print $text ((first $).Files.Get (print "scripts/" .)) }}
{{- end }}
{{- quote $text }}
{{- end }}

{{/* The end of the Jobs' names. `kubectl apply` cannot change a Job, so other values or templates need another name. */}}
{{- define "stepdown.jobSuffix" -}}
{{ list .Values .Chart.Version (include "stepdown.pod" .) (.Files.Glob "scripts/*").AsConfig | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* "true" unless this is `helm template`: even an empty list is an object. It may decide only about hooks and
checks. A tool that applies rendered manifests creates every hook at once, and a running Job cannot tell such a tool
from Helm. */}}
{{- define "stepdown.seesCluster" -}}
{{ if lookup "v1" "ServiceAccount" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* What the specs of the Jobs' pods share. */}}
{{- define "stepdown.jobPod" -}}
restartPolicy: Never
enableServiceLinks: false
securityContext: {{ include "stepdown.podSecurity" . }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with (.Values.affinity).nodeAffinity }}
affinity: {nodeAffinity: {{ toJson . }}}
{{- end }}
{{- end }}

{{/* This and the next take a StatefulSet's `values` and the `root`. */}}
{{- define "stepdown.antiAffinity" -}}
{{ .values.antiAffinity | default .root.Values.antiAffinity | default "required" }}
{{- end }}

{{/* Also takes the pods' `labels` as YAML. The spread over zones is a preference, because a hard limit would reject a pod
whose volume has already decided its place. */}}
{{- define "stepdown.placement" -}}
{{- $selector := dict "matchLabels" (fromYaml .labels) }}
{{- $spread := list (dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway") }}
{{- if kindIs "slice" .values.topologySpreadConstraints }}
{{- $spread = deepCopy .values.topologySpreadConstraints }}
{{- end }}
{{- range $spread }}
{{- $_ := set . "labelSelector" (.labelSelector | default $selector) }}
{{- end }}
{{- $mode := include "stepdown.antiAffinity" . }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $term = ternary $term (dict "weight" 100 "podAffinityTerm" $term) (eq $mode "required") }}
{{- $field := print $mode "DuringSchedulingIgnoredDuringExecution" }}
{{- $affinity := .values.affinity | default dict | deepCopy }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $affinity "podAntiAffinity" (set $apart $field (append (get $apart $field | default list) $term)) -}}
topologySpreadConstraints: {{ toJson $spread }}
affinity: {{ toJson $affinity }}
{{- range $key, $value := merge (pick .values "nodeSelector" "tolerations" "priorityClassName") (pick .root.Values "imagePullSecrets") }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a `storage` value. */}}
{{- define "stepdown.claim" -}}
- metadata: {name: data}
  spec:
    accessModes: [ReadWriteOnce]
    resources: {requests: {storage: {{ .size }}}}
    {{- with .className }}
    storageClassName: {{ quote . }}
    {{- end }}
{{- end }}
