{{- include "stepdown.imply" . -}}
{{- /* The account exists even without a roll, because its age tells whether the release began with it. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: stepdown-upgrade
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  {{- include "stepdown.accountAnnotations" . }}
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
  {{- include "stepdown.commonLabels" $ }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [stepdown, stepdown-zookeeper], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [get, list, delete]}
  {{- if ne (toString (.Values.roll).checkAdmission) "false" }}
  - {apiGroups: [""], resources: [pods], verbs: [create]}  # a dry run needs the same permission
  {{- end }}
  - {apiGroups: [""], resources: [events], verbs: [list]}
  - {apiGroups: [""], resources: [services, serviceaccounts], resourceNames: [stepdown-brokers, stepdown-upgrade], verbs: [get]}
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

{{- /* Stopping the cluster is the way out of several faults, so it must depend on no Job. */}}
{{- range $job := ternary $jobs list (gt (int .Values.replicas) 0) }}
{{- $rolls := eq $job "roll" }}
{{- $name := printf "stepdown-%s-%s" $job (include "stepdown.jobSuffix" $) }}
{{- /* Under the brokers' name, their anti-affinity would keep the pod off their nodes. */}}
{{- $labels := dict "app.kubernetes.io/name" "stepdown-upgrade" "app.kubernetes.io/component" $job }}
{{- $gateSecret := and $rolls $.Values.evictionGate.enabled $.Values.evictionGate.secretName }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "stepdown.labels" (list $ $labels (dict "stepdown/job" $name)) }}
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
      serviceAccountName: stepdown-upgrade
      automountServiceAccountToken: {{ $rolls }}
      containers:
        - name: {{ $job }}
          image: {{ quote $.Values.image }}
          {{- if $rolls }}
          command: [/bin/bash, -euc, {{ include "stepdown.script" (list $ "call-api" "check-config" "run-roll" "run-old-roll") }}, roll]
          {{- else }}
          command: [/bin/bash, -euc, {{ print ($.Files.Get "scripts/check-config") "check_config" | quote }}, check]
          {{- end }}
          {{- if and $rolls ($.Values.roll).args }}
          args: {{ toJson $.Values.roll.args }}
          {{- end }}
          env:
            - {name: JOB, value: {{ $name }}}
            - {name: AUTOMATIC, value: {{ ($.Values.roll).automatic | default false | quote }}}
            - {name: POD_NAME, value: stepdown-0}
            {{- with $.Values.sasl.secretName }}
            - {name: BROKER_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: broker}}}
            {{- include "stepdown.inUseEnv" $ | nindent 12 }}
            {{- end }}
            {{- include "stepdown.brokerEnv" $ | nindent 12 }}
            {{- if $gateSecret }}
            {{- include "stepdown.gateEnv" $ | nindent 12 }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ include "stepdown.containerSecurity" $ }}
          resources: {{ include "stepdown.jobResources" $ }}
          volumeMounts: {{- include "stepdown.brokerMounts" $ | nindent 12 }}
            {{- if $gateSecret }}
            - {name: gate-certificate, mountPath: /etc/stepdown-gate, readOnly: true}
            {{- end }}
      volumes: {{- include "stepdown.configVolumes" $ | nindent 8 }}
        {{- with $gateSecret }}
        - {name: gate-certificate, secret: {secretName: {{ quote . }}}}
        {{- end }}
{{- end }}
