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

{{/* How many nodes can certainly run the pods. This and the next take the same as stepdown.placement. */}}
{{- define "stepdown.usableNodes" -}}
{{- $count := 0 }}
{{- $tolerated := list }}
{{- range .values.tolerations }}
{{- $tolerated = append $tolerated (list .key (.value | default "")) }}
{{- end }}
{{- range $node := (lookup "v1" "Node" "" "").items }}
{{- $usable := not ($.values.affinity).nodeAffinity }}
{{- range $node.spec.taints }}
{{- $usable = and $usable (or (eq .effect "PreferNoSchedule") (has (list .key (.value | default "")) $tolerated)) }}
{{- end }}
{{- range $key, $value := $.values.nodeSelector }}
{{- $usable = and $usable (eq (dig "labels" $key " " $node.metadata) $value) }}
{{- end }}
{{- $count = add $count (ternary 1 0 $usable) }}
{{- end }}
{{- $count }}
{{- end }}

{{/* A node for each pod, and at least three, if there is proof that they exist. The scheduler cannot tell a cordoned node from a reserved one. */}}
{{- define "stepdown.minNodes" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .root.Release.Namespace .name }}
{{- $hosts := dict }}
{{- range (lookup "v1" "Pod" .root.Release.Namespace "").items }}
{{- if and .spec.nodeName (regexMatch (printf "^%s-[0-9]+$" $.name) .metadata.name) }}
{{- $_ := set $hosts .spec.nodeName true }}
{{- end }}
{{- end }}
{{- $nodes := len $hosts }}
{{- $wanted := max 3 .replicas }}
{{- range dig "spec" "template" "spec" "topologySpreadConstraints" list $live }}
{{- if eq .topologyKey "kubernetes.io/hostname" }}
{{- $nodes = max $nodes (.minDomains | default 0) }}
{{- /* A scale-down must not change the pods. */}}
{{- $wanted = max $wanted (.minDomains | default 0) }}
{{- end }}
{{- end }}
{{- /* A lookup without permission fails the release. Only the gate needs rights beyond the namespace anyway. */}}
{{- if and .root.Release.IsInstall .root.Values.evictionGate.enabled (not .root.Values.minNodes) }}
{{- $nodes = include "stepdown.usableNodes" . | atoi }}
{{- end }}
{{- .root.Values.minNodes | default (ternary $wanted 1 (ge (int $nodes) (int $wanted))) }}
{{- end }}

{{/* Takes a StatefulSet's `name`, its `replicas`, its `values`, its pods' `labels` as YAML, and the `root`. */}}
{{- define "stepdown.placement" -}}
{{- $spread := list
  (dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "DoNotSchedule" "nodeTaintsPolicy" "Honor")
  (dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway") }}
{{- if kindIs "slice" .values.topologySpreadConstraints }}
{{- $spread = deepCopy .values.topologySpreadConstraints }}
{{- else }}
{{- /* A pod is rendered several times, and the cluster may change meanwhile. */}}
{{- $memo := print "minNodes/" .name }}
{{- if not (hasKey .root.Release $memo) }}
{{- $_ := set .root.Release $memo (include "stepdown.minNodes" . | atoi) }}
{{- end }}
{{- $nodes := get .root.Release $memo }}
{{- /* With fewer nodes than pods, a drain would leave two pods waiting, and could never finish. */}}
{{- if and (gt $nodes 1) (ge $nodes (int .replicas)) }}
{{- $_ := set (first $spread) "minDomains" $nodes }}
{{- end }}
{{- end }}
{{- range $spread }}
{{- $_ := set . "labelSelector" (.labelSelector | default (dict "matchLabels" (fromYaml $.labels))) }}
{{- end -}}
topologySpreadConstraints: {{ toJson $spread }}
{{- range $key, $value := merge (pick .values "nodeSelector" "tolerations" "affinity" "priorityClassName") (pick .root.Values "imagePullSecrets") }}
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
