{{- /* The account exists even without a roll, because its age tells whether the release began with it. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
automountServiceAccountToken: false
{{- /* This check precedes the upgrade, so it could not mount a Secret or a ConfigMap that the same upgrade creates. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace "stepdown" | dig "metadata" "annotations" "stepdown/references" "" }}
{{- $jobs := ternary (list "check") list (eq $installed (include "stepdown.references" .)) }}
{{- if include "stepdown.rolls" . }}
{{- $jobs = append $jobs "roll" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [stepdown], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [get, list, delete]}
  - {apiGroups: [""], resources: [services, serviceaccounts], resourceNames: [stepdown-brokers, stepdown-upgrade], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], verbs: [list, deletecollection]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: stepdown-upgrade}
subjects:
  - {kind: ServiceAccount, name: stepdown-upgrade, namespace: {{ quote .Release.Namespace }}}
{{- if .Values.networkPolicy.enabled }}
---
{{- /* For a namespace that denies all other traffic. */}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: stepdown-upgrade}
  policyTypes: [Egress]
  egress: {{- include "stepdown.egress" . | nindent 4 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown-upgrade-admin
  namespace: {{ quote $.Release.Namespace }}
spec:
  podSelector:
    matchLabels: {{- include "stepdown.brokerLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: stepdown-upgrade}}}]
      ports: [{port: 9644}]
{{- end }}
{{- end }}

{{- /* Stopping the cluster is the way out of several faults, so it must depend on no Job. */}}
{{- range $job := ternary $jobs list (gt (int .Values.replicas) 0) }}
{{- $rolls := eq $job "roll" }}
{{- /* `kubectl apply` cannot change a Job, so other values or templates need another name. */}}
{{- $inputs := list $.Values $.Chart.Version (include (print $.Template.BasePath "/statefulset.yaml") $) ($.Files.Glob "scripts/*").AsConfig }}
{{- $name := printf "stepdown-%s-%s" $job (toJson $inputs | sha256sum | trunc 8) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    app.kubernetes.io/name: stepdown-upgrade
    app.kubernetes.io/component: {{ $job }}
    stepdown/job: {{ $name }}
  annotations:
    helm.sh/hook: {{ ternary "post-upgrade,post-rollback" "pre-upgrade" $rolls }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if not $rolls }},hook-succeeded{{ end }}
    helm.sh/hook-output-log-policy: hook-failed
    {{- if $rolls }}
    {{- /* PostSync would wait for healthy pods, and so never replace a broken one. */}}
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    {{- end }}
spec:
  {{- if $rolls }}
  backoffLimit: 4
  ttlSecondsAfterFinished: 604800
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
      - {action: FailJob, onExitCodes: {operator: In, values: [64, 80]}}
  {{- else }}
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  {{- end }}
  template:
    metadata:
      {{- /* Under the brokers' name, their anti-affinity would keep this pod off their nodes. */}}
      {{- $labels := dict "app.kubernetes.io/name" "stepdown-upgrade" "app.kubernetes.io/component" $job }}
      {{- $annotations := include "stepdown.configAnnotations" $ | fromYaml }}
      {{- if not $rolls }}
      {{- /* The check needs no network, and a mesh's proxy could keep its pod from ending. */}}
      {{- $_ := set $labels "sidecar.istio.io/inject" "false" }}
      {{- $_ := set $annotations "linkerd.io/inject" "disabled" }}
      {{- end }}
      labels: {{ merge $labels ($.Values.podLabels | default dict) | toJson }}
      annotations: {{ merge $annotations $.Values.podAnnotations | toJson }}
    spec:
      restartPolicy: Never
      serviceAccountName: stepdown-upgrade
      automountServiceAccountToken: {{ $rolls }}
      enableServiceLinks: false
      securityContext: {{ include "stepdown.podSecurity" $ }}
      {{- range $key, $value := pick $.Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      {{- with ($.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      containers:
        - name: {{ $job }}
          image: {{ quote $.Values.image }}
          command: [/bin/bash, -euc, {{ print ($.Files.Get "scripts/check-config") (ternary ($.Files.Get "scripts/run-roll") "check_config" $rolls) | quote }}, {{ $job }}]
          {{- if and $rolls ($.Values.roll).args }}
          args: {{ toJson $.Values.roll.args }}
          {{- end }}
          env:
            - {name: JOB, value: {{ $name }}}
            - {name: AUTOMATIC, value: {{ ($.Values.roll).automatic | default false | quote }}}
            - {name: POD_NAME, value: stepdown-0}
            {{- include "stepdown.brokerEnv" $ | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ include "stepdown.containerSecurity" $ }}
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 256Mi}}
          volumeMounts: {{- include "stepdown.brokerMounts" $ | nindent 12 }}
      volumes: {{- include "stepdown.configVolumes" $ | nindent 8 }}
{{- end }}
