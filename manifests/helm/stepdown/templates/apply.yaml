{{- include "stepdown.imply" . -}}
{{- $file := omit (.Values.apply | default dict) "allowDeletion" }}
{{- if and (compact (values $file)) (gt (int .Values.replicas) 0) }}
{{- $sources := list (dict "configMap" (dict "name" "stepdown-apply")) }}
{{- $paths := list }}
{{- range $user, $entry := $file.users }}
{{- if eq $user "broker" }}
{{- fail "apply.users must not have the user broker, with which the brokers log in to each other" }}
{{- end }}
{{- $path := get ($entry | default dict) "password-file" | toString }}
{{- if not (regexMatch "^[a-z0-9][-a-z0-9.]*/[-._A-Za-z0-9]+$" $path) }}
{{- fail (printf "set apply.users.%s.password-file to SECRET/KEY, such as %s-login/password" $user $user) }}
{{- end }}
{{- $paths = append $paths $path }}
{{- end }}
{{- /* Without one of these Secrets the pod still starts, and its log names the file. */}}
{{- range uniq $paths }}
{{- $sources = append $sources (dict "secret" (dict "name" (dir .) "optional" true "items" (list (dict "key" (base .) "path" .)))) }}
{{- end }}
{{- $brokers := list }}
{{- range until (int (min 3 .Values.replicas)) }}
{{- $brokers = append $brokers (printf "stepdown-%d.stepdown-brokers.%s.svc:9092" . $.Release.Namespace) }}
{{- end }}
{{- /* Every Job reads this one, so a Job of an earlier revision that still retries cannot restore its values. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: stepdown-apply
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
data:
  apply.yaml: {{ toYaml $file | quote }}
  allow-deletion: {{ .Values.apply.allowDeletion | default list | join " " | quote }}
---
{{- /* As a hook, it would make an installation wait for Secrets that may be applied afterwards. */}}
apiVersion: batch/v1
kind: Job
metadata:
  name: stepdown-apply-{{ include "stepdown.jobSuffix" . }}
  namespace: {{ quote $.Release.Namespace }}
  {{- /* The name gives it the network policy of the other Jobs. */}}
  {{- $labels := dict "app.kubernetes.io/name" "stepdown-upgrade" "app.kubernetes.io/component" "apply" }}
  labels: {{ include "stepdown.labels" (list . $labels) }}
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
spec:
  {{- /* It ends only by succeeding, so a failure stays visible. Once it is gone, the same values run it again. */}}
  backoffLimit: 2147483647
  ttlSecondsAfterFinished: 10
  template:
    metadata:
      labels: {{ include "stepdown.labels" (list . $labels .Values.podLabels) }}
      annotations: {{ merge (include "stepdown.configAnnotations" . | fromYaml) .Values.podAnnotations | toJson }}
    spec:
      {{- set (include "stepdown.jobPod" . | fromYaml) "restartPolicy" "OnFailure" | toYaml | nindent 6 }}
      serviceAccountName: stepdown-upgrade
      automountServiceAccountToken: false
      containers:
        - name: apply
          image: {{ quote .Values.image }}
          command: [/bin/bash, -euc, {{ include "stepdown.script" (list . "run-apply") }}]
          env:
            - {name: STEPDOWN_BOOTSTRAP, value: {{ join "," $brokers | quote }}}
            {{- if ne (include "stepdown.protocol" .) "PLAINTEXT" }}
            - {name: STEPDOWN_COMMAND_CONFIG, value: /etc/stepdown/client.properties}
            {{- end }}
            {{- with .Values.sasl.secretName }}
            - {name: BROKER_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: broker}}}
            {{- include "stepdown.inUseEnv" $ | fromYamlArray | first | list | toYaml | nindent 12 }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ include "stepdown.containerSecurity" . }}
          resources: {{ toJson (.Values.roll).resources }}
          volumeMounts:
            - {name: apply, mountPath: /etc/stepdown-apply, readOnly: true}
            {{- range include "stepdown.brokerMounts" . | fromYamlArray }}
            {{- if has .name (list "config" "tls") }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
      volumes:
        - {name: apply, projected: {sources: {{ toJson $sources }}}}
        {{- range include "stepdown.configVolumes" . | fromYamlArray }}
        {{- if has .name (list "config" "tls") }}
        - {{ toJson . }}
        {{- end }}
        {{- end }}
{{- end }}
