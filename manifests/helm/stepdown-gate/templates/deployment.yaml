{{- $name := .Release.Name }}
{{- $labels := include "gate.labels" . }}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- $exclusions := dig "requiredDuringSchedulingIgnoredDuringExecution" nil ($affinity.podAntiAffinity | default dict) }}
{{- /* The Jobs of verify.yaml have the gate's labels, so these terms would keep them off every replica's node. */}}
{{- range $exclusions }}
{{- if hasKey . "labelSelector" }}
{{- $noJob := dict "key" "stepdown/verifies" "operator" "DoesNotExist" }}
{{- $_ := set .labelSelector "matchExpressions" (append (.labelSelector.matchExpressions | default list) $noJob) }}
{{- end }}
{{- end }}
{{- $needsPlace := or .Values.hostNetwork (and $exclusions (gt (int .Values.replicas) 1)) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{ $labels }}
  strategy:
    {{- /* If replicas cannot share a node, a new one may need the place of an old one. */}}
    rollingUpdate: {{ if $needsPlace }}{maxUnavailable: 1, maxSurge: 0}{{ else }}{maxUnavailable: 0, maxSurge: 1}{{ end }}
  template:
    metadata:
      labels: {{ merge (fromYaml $labels) (dict "stepdown/mode" .Values.mode) .Values.podLabels | toJson }}
      annotations: {{- include "gate.podAnnotations" . | nindent 8 }}
    spec:
      {{- include "gate.podSpec" . | nindent 6 }}
      {{- with $affinity }}
      affinity: {{ toJson . }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {{ $labels }}}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- else }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {{ $labels }}}
      {{- end }}
      containers:
        - name: gate
          {{- include "gate.container" . | nindent 10 }}
          ports:
            - {name: webhook, containerPort: {{ .Values.webhook.port }}}
            - {name: status, containerPort: 9645}
          {{- /* Kafka's repair needs the gate, so a replica is ready whatever the state of Kafka. */}}
          readinessProbe: {httpGet: {path: /readyz, port: status}, periodSeconds: 2, timeoutSeconds: 3}
          livenessProbe: {httpGet: {path: /livez, port: status}, periodSeconds: 10, timeoutSeconds: 5}
      volumes:
        {{- include "gate.volumes" . | trim | nindent 8 }}
              - secret:
                  name: {{ .Values.webhook.secretName | default (printf "%s-webhook" $name) }}
                  items: [{key: tls.crt, path: webhook/tls.crt}, {key: tls.key, path: webhook/tls.key}]
              - secret:
                  name: {{ $name }}-webhook
                  items: [{key: token, path: webhook/token}]
{{- with .Values.podDisruptionBudget }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  {{- merge (deepCopy .) (dict "unhealthyPodEvictionPolicy" "AlwaysAllow") | toYaml | nindent 2 }}
  selector:
    matchLabels: {{ $labels }}
    matchExpressions: [{key: stepdown/verifies, operator: DoesNotExist}]
{{- end }}
