{{- include "stepdown.imply" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  {{- include "stepdown.accountAnnotations" . }}
automountServiceAccountToken: false
{{- $jobs := ternary (list "check") list (not (empty (include "stepdown.seesCluster" .))) }}
{{- if include "stepdown.rolls" . }}
{{- $jobs = append $jobs "roll" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [stepdown, stepdown-zookeeper], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [get, list, delete]}
  {{- if ne (toString (.Values.roll).checkAdmission) "false" }}
  - {apiGroups: [""], resources: [pods], verbs: [create]}  # a dry run needs the same permission
  {{- end }}
  - {apiGroups: [""], resources: [events], verbs: [list]}
  - {apiGroups: [batch], resources: [jobs], verbs: [get, list, patch, deletecollection]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: stepdown-upgrade}
subjects:
  - {kind: ServiceAccount, name: stepdown-upgrade, namespace: {{ quote .Release.Namespace }}}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
{{- /* For a namespace that denies all other traffic. */}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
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
  {{- include "stepdown.commonLabels" $ }}
spec:
  podSelector:
    matchLabels: {{- include "stepdown.brokerLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: stepdown-upgrade}}}]
      ports: [{port: 9644}]
{{- end }}

{{- $before := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- /* Stopping the cluster is the way out of several faults, so it must depend on no Job. */}}
{{- range $job := ternary $jobs list (gt (int .Values.replicas) 0) }}
{{- $rolls := eq $job "roll" }}
{{- $name := printf "stepdown-%s-%s" $job (include "stepdown.jobSuffix" $) }}
{{- /* Under the brokers' name, their anti-affinity would keep the pod off their nodes. */}}
{{- $labels := dict "app.kubernetes.io/name" "stepdown-upgrade" "app.kubernetes.io/component" $job }}
{{- $gateSecret := and $rolls $.Values.evictionGate.enabled $.Values.evictionGate.secretName }}
{{- $env := include "stepdown.brokerEnv" $ | fromYamlArray }}
{{- with $.Values.sasl.secretName }}
{{- $password := dict "name" "BROKER_PASSWORD" "valueFrom" (dict "secretKeyRef" (dict "name" . "key" "broker")) }}
{{- $env = prepend $env $password }}
{{- end }}
{{- $volumes := include "stepdown.configVolumes" $ | fromYamlArray }}
{{- $mounts := include "stepdown.brokerMounts" $ | fromYamlArray }}
{{- /* The check precedes the upgrade, which may be what creates a Secret or a ConfigMap. So its pod starts without them,
and gets the variables and paths that would then be empty as its arguments. */}}
{{- $inputs := list }}
{{- if not $rolls }}
{{- range $variable := $env }}
{{- with (.valueFrom).secretKeyRef | default (.valueFrom).configMapKeyRef }}
{{- if not .optional }}{{ $inputs = append $inputs $variable.name }}{{ end }}
{{- $_ := set . "optional" true }}
{{- end }}
{{- end }}
{{- range $volume := $volumes }}
{{- range (.projected).sources | default (list .) }}
{{- with $source := .secret | default .configMap }}
{{- range $mounts }}
{{- if and (eq .name $volume.name) (not $source.optional) }}{{ $inputs = append $inputs .mountPath }}{{ end }}
{{- end }}
{{- $_ := set . "optional" true }}
{{- end }}
{{- end }}
{{- end }}
---
{{- /* An upgrade of a parent chart, or of a failed installation, may be what creates the other accounts. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown-check
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  annotations: {{ merge (dict) $before (($.Values.serviceAccount).annotations | default dict) | toJson }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "stepdown.labels" (list $ $labels (dict "stepdown/job" $name)) }}
  annotations:
    helm.sh/hook-output-log-policy: hook-failed
    {{- if $rolls }}
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    {{- /* PostSync would wait for healthy pods, and so never replace a broken one. */}}
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    {{- else }}
    helm.sh/hook-weight: "1"
    {{- toYaml $before | nindent 4 }}
    {{- end }}
spec:
  {{- if $rolls }}
  backoffLimit: 4
  activeDeadlineSeconds: {{ ($.Values.roll).deadlineSeconds | default (mul 3600 $.Values.replicas) | int }}
  {{- /* Otherwise the Job sets this itself, by its result. */}}
  {{- if include "stepdown.seesCluster" $ }}
  ttlSecondsAfterFinished: 604800
  {{- end }}
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
      - {action: FailJob, onExitCodes: {operator: In, values: [64, 80]}}
  {{- else }}
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 3600
  {{- end }}
  template:
    metadata:
      {{- $annotations := include "stepdown.configAnnotations" $ | fromYaml }}
      {{- if not $rolls }}
      {{- /* The check needs no network, and a mesh's proxy could keep its pod from ending. */}}
      {{- $_ := set $labels "sidecar.istio.io/inject" "false" }}
      {{- $_ := set $annotations "linkerd.io/inject" "disabled" }}
      {{- end }}
      labels: {{ include "stepdown.labels" (list $ $labels $.Values.podLabels) }}
      annotations: {{ merge $annotations $.Values.podAnnotations | toJson }}
    spec:
      {{- include "stepdown.jobPod" $ | nindent 6 }}
      serviceAccountName: {{ ternary "stepdown-upgrade" "stepdown-check" $rolls }}
      automountServiceAccountToken: {{ $rolls }}
      containers:
        - name: {{ $job }}
          image: {{ quote $.Values.image }}
          {{- if $rolls }}
          command: [/bin/bash, -euc, {{ include "stepdown.script" (list $ "call-api" "check-config" "run-roll") }}, roll]
          {{- else }}
          command: [/bin/bash, -euc, {{ include "stepdown.script" (list $ "check-config" "run-check") }}, check]
          {{- end }}
          {{- with ternary ($.Values.roll).args $inputs $rolls }}
          args: {{ toJson . }}
          {{- end }}
          env:
            - {name: JOB, value: {{ $name }}}
            - {name: POD_NAME, value: stepdown-0}
            {{- if $.Values.sasl.secretName }}
            {{- include "stepdown.inUseEnv" $ | nindent 12 }}
            {{- end }}
            {{- toYaml $env | nindent 12 }}
            {{- if $gateSecret }}
            {{- include "stepdown.gateEnv" $ | nindent 12 }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ include "stepdown.containerSecurity" $ }}
          resources: {{ toJson ($.Values.roll).resources }}
          volumeMounts: {{- toYaml $mounts | nindent 12 }}
            {{- if $gateSecret }}
            {{- include "stepdown.gateMounts" $ | nindent 12 }}
            {{- end }}
      volumes: {{- toYaml $volumes | nindent 8 }}
        {{- if $gateSecret }}
        {{- include "stepdown.gateVolumes" $ | nindent 8 }}
        {{- end }}
{{- end }}
