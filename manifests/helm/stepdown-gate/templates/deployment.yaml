{{- $name := .Release.Name }}
{{- $labels := include "gate.labels" . }}
{{- $kafka := .Values.kafka }}
{{- $files := include "gate.config" . | fromYaml }}
{{- /* Replicas of chart 0.2.0 mount a ConfigMap. It stays unchanged while they exist, in case this upgrade fails. */}}
{{- $previous := dict }}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- if and (dig "annotations" "stepdown/config-checksum" "" .metadata) (eq (dig "labels" "app.kubernetes.io/instance" "" .metadata) $name) }}
{{- $previous = lookup "v1" "ConfigMap" $.Release.Namespace $name }}
{{- end }}
{{- end }}
{{- with $previous.data }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
data: {{ toJson . }}
---
{{- end }}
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
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {{ merge (fromYaml $labels) .Values.podLabels | toJson }}
      annotations:
        {{- /* Each pod carries its configuration, so a failed upgrade cannot change that of the working replicas. */}}
        {{- range $path, $text := $files }}
        stepdown/{{ $path }}: {{ toJson $text }}
        {{- end }}
        cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      priorityClassName: {{ quote .Values.priorityClassName }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {{ $labels }}}
      containers:
        - name: gate
          image: {{ required "set image to the image of manifests/Containerfile" .Values.image | quote }}
          command: [/usr/sbin/stepdown-sidecar]
          ports:
            - {name: webhook, containerPort: {{ .Values.webhook.port }}}
            - {name: status, containerPort: 9645}
          {{- /* A replica is ready once it has found its cluster, and stays ready to allow repairs while Kafka is down. */}}
          readinessProbe: {httpGet: {path: "/readyz?verified=true", port: status}, periodSeconds: 2, timeoutSeconds: 3}
          livenessProbe: {httpGet: {path: /livez, port: status}, periodSeconds: 10, timeoutSeconds: 5}
          resources: {{ toJson .Values.resources }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /etc/stepdown, readOnly: true}
            {{- if or $kafka.secretName $kafka.strimziUser }}
            - {name: kafka, mountPath: /etc/kafka-client, readOnly: true}
            {{- end }}
            {{- if $kafka.strimziUser }}
            - {name: kafka-ca, mountPath: /etc/kafka-ca, readOnly: true}
            {{- end }}
            - {name: control, mountPath: /run/stepdown-sidecar}
            - {name: state, mountPath: /var/lib/stepdown-sidecar}
      volumes:
        - name: config
          projected:
            sources:
              - downwardAPI:
                  items:
                    {{- range $path, $_ := $files }}
                    - {path: {{ $path }}, fieldRef: {fieldPath: "metadata.annotations['stepdown/{{ $path }}']"}}
                    {{- end }}
              - secret:
                  name: {{ .Values.webhook.secretName | default (printf "%s-webhook" $name) }}
                  items: [{key: tls.crt, path: webhook/tls.crt}, {key: tls.key, path: webhook/tls.key}]
              - secret:
                  name: {{ $name }}-webhook
                  items: [{key: token, path: webhook/token}]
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
        - {name: control, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        - {name: state, emptyDir: {medium: Memory, sizeLimit: 2Mi}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ $labels }}
{{- if .Values.monitoring.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {{ $labels }}
  podMetricsEndpoints:
    - port: status
{{- end }}
