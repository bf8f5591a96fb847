{{- $name := .Release.Name }}
{{- /* These upgrades are the ways out of an outage, so they must not depend on Kafka. */}}
{{- $relaxes := or (eq .Values.mode "warn") (eq (int .Values.replicas) 0) }}
{{- $jobs := list (dict "step" "after" "hooks" (ternary "test" "post-install,post-upgrade,test" $relaxes) "args" (list "--verify-gate" "3min")) }}
{{- /* The webhook in force is still the old one, so this tests only the way to Kafka. If it fails, nothing changes. */}}
{{- if not $relaxes }}
{{- $jobs = append $jobs (dict "step" "before" "hooks" "pre-upgrade" "args" (list "--verify-gate" "20s" "--set" "gate.probe.pod=")) }}
{{- end }}
{{- range $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* `kubectl apply` cannot change a Job, so other values need another name. */}}
  name: {{ trunc 40 $name | trimSuffix "-" }}-verify-{{ .step }}-{{ list $.Values $.Chart.Version | toJson | sha256sum | trunc 6 }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "gate.labels" $ }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    {{- if eq .step "before" }}
    {{- /* Argo CD would also run it before the first sync, which creates its account. */}}
    argocd.argoproj.io/hook: Skip
    {{- end }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- /* With the gate's labels, the same NetworkPolicies apply. It has no ports, so the Service ignores it. */}}
      labels: {{ merge (include "gate.labels" $ | fromYaml) (dict "stepdown/verifies" $name) $.Values.podLabels | toJson }}
      annotations: {{- include "gate.podAnnotations" $ | nindent 8 }}
    spec:
      {{- include "gate.podSpec" $ | nindent 6 }}
      {{- with dig "nodeAffinity" nil ($.Values.affinity | default dict) }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: verify
          {{- include "gate.container" $ | nindent 10 }}
          args: {{ toJson .args }}
          terminationMessagePolicy: FallbackToLogsOnError
      volumes:
        {{- include "gate.volumes" $ | trim | nindent 8 }}
{{- end }}
