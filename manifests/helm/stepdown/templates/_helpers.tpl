{{- define "stepdown.brokerLabels" -}}
app.kubernetes.io/name: stepdown
app.kubernetes.io/component: broker
{{- end }}

{{- define "stepdown.protocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* What a broker advertises to external clients; empty without that listener. With node ports, it is broker 0's port. */}}
{{- define "stepdown.externalAddress" -}}
{{- with .Values.external }}
{{- if eq .serviceType "NodePort" }}
{{- ternary "$(HOST_IP)" (print "$(POD_NAME)." .domain) (empty .domain) }}:{{ include "stepdown.firstNodePort" $ }}
{{- else if .domain }}$(POD_NAME).{{ .domain }}:9094
{{- end }}
{{- end }}
{{- end }}

{{/* `helm upgrade --reuse-values` from chart 0.4 leaves newer values unset. */}}
{{- define "stepdown.firstNodePort" -}}
{{ .Values.external.firstNodePort | default 30094 | int }}
{{- end }}

{{/* Whether upgrades have a roll Job: "true" or empty. Without a cluster to look at, the Job applies the same rule. */}}
{{- define "stepdown.rolls" -}}
{{- $automatic := (.Values.roll).automatic }}
{{- if not (kindIs "bool" $automatic) }}
{{- $service := lookup "v1" "Service" .Release.Namespace "stepdown-brokers" }}
{{- $account := lookup "v1" "ServiceAccount" .Release.Namespace "stepdown-upgrade" }}
{{- $automatic = or (not $service) (and $account (ge $service.metadata.creationTimestamp $account.metadata.creationTimestamp)) }}
{{- end }}
{{- if $automatic }}true{{ end }}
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
{{- /* `helm upgrade --reuse-values` from a chart without this value leaves it unset. */}}
{{- $previous := dict "runAsNonRoot" true "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001
  "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $context | default $previous | toJson }}
{{- end }}

{{- define "stepdown.containerSecurity" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* `helm upgrade --reuse-values` from chart 0.5.0 leaves these two unset. */}}
{{- define "stepdown.sidecarResources" -}}
{{ .Values.sidecarResources | default (fromYaml "{requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}") | toJson }}
{{- end }}

{{- define "stepdown.jobResources" -}}
{{ (.Values.roll).resources | default (fromYaml "{requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 256Mi}}") | toJson }}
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

{{/* "true" unless this is `helm template`: even an empty list is an object. */}}
{{- define "stepdown.seesCluster" -}}
{{ if lookup "v1" "ServiceAccount" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* The end of the Jobs' names. `kubectl apply` cannot change a Job, so other values or templates need another name. */}}
{{- define "stepdown.jobSuffix" -}}
{{ list .Values .Chart.Version (include "stepdown.pod" .) (.Files.Glob "scripts/*").AsConfig | toJson | sha256sum | trunc 8 }}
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

{{/* Whether minNodes gives each pod a node of its own. This and the next take a StatefulSet's `replicas`, its `values`, its
pods' `labels` as YAML, and the `root`. Only minNodes depends on the number of pods, because that is its released meaning. */}}
{{- define "stepdown.usesMinNodes" -}}
{{- $hasOtherRule := or .root.Values.antiAffinity (kindIs "slice" .values.topologySpreadConstraints) }}
{{- if and (not $hasOtherRule) (ge (int .root.Values.minNodes) (max 2 .replicas | int)) }}true{{ end }}
{{- end }}

{{/* A hard limit on the skew would also reject a pod whose volume has already decided its place. With fewer other pods than
minDomains, it rejects only the nodes that have one. minNodes needs that form: a running pod's anti-affinity also repels new
pods, so neither a lower minNodes nor more replicas would take effect. */}}
{{- define "stepdown.placement" -}}
{{- $selector := dict "matchLabels" (fromYaml .labels) }}
{{- $spread := list (dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway") }}
{{- if kindIs "slice" .values.topologySpreadConstraints }}
{{- $spread = deepCopy .values.topologySpreadConstraints }}
{{- else if include "stepdown.usesMinNodes" . }}
{{- $spread = prepend $spread (dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "DoNotSchedule" "nodeTaintsPolicy" "Honor" "minDomains" (int .root.Values.minNodes)) }}
{{- end }}
{{- range $spread }}
{{- $_ := set . "labelSelector" (.labelSelector | default $selector) }}
{{- end }}
{{- $mode := .root.Values.antiAffinity | default "preferred" }}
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
