{{- include "stepdown.imply" . -}}
{{- if .Values.evictionGate.enabled }}
{{- $gate := .Values.evictionGate }}
{{- $ca := b64enc $gate.caBundle }}
{{- if not $gate.secretName }}
{{- /* A new certificate in an upgrade would disable the gate until the sidecars reload it. */}}
{{- $data := (lookup "v1" "Secret" .Release.Namespace "stepdown-gate").data }}
{{- if not $data }}
{{- $authority := genCA "stepdown eviction gate CA" 3650 }}
{{- $issued := genSignedCert "stepdown-gate" nil (list (printf "stepdown-gate.%s.svc" .Release.Namespace)) 3650 $authority }}
{{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) }}
{{- end }}
{{- $ca = get $data "ca.crt" }}
apiVersion: v1
kind: Secret
metadata:
  name: stepdown-gate
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
type: kubernetes.io/tls
data: {{ toJson $data }}
---
{{- end }}
{{- /* A call of the gate starts a drain, and no NetworkPolicy can admit only the API server. */}}
{{- $installed := lookup "v1" "Secret" .Release.Namespace "stepdown-gate-token" | dig "data" "token" "" | b64dec }}
{{- $token := $gate.token | default $installed | default (randAlphaNum 40 | lower) }}
apiVersion: v1
kind: Secret
metadata:
  name: stepdown-gate-token
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
data: {token: {{ b64enc $token | quote }}}
---
apiVersion: v1
kind: Service
metadata:
  name: stepdown-gate
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  publishNotReadyAddresses: true  # the sidecar of a drained or terminating broker still responds
  selector: {{- include "stepdown.brokerLabels" . | nindent 4 }}
  ports:
    - {name: gate, port: 443, targetPort: 9443}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: stepdown-eviction-gate-{{ .Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
  {{- with $gate.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
webhooks:
  - name: eviction-gate.stepdown.internal
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    failurePolicy: Ignore
    timeoutSeconds: 10
    matchPolicy: Equivalent
    namespaceSelector: &namespace
      matchLabels:
        kubernetes.io/metadata.name: {{ quote .Release.Namespace }}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods/eviction], scope: Namespaced}
    clientConfig: &client
      service: {name: stepdown-gate, namespace: {{ quote .Release.Namespace }}, path: /v1/evictions/{{ $token }}, port: 443}
      {{- with $ca }}
      caBundle: {{ . }}
      {{- end }}
  - name: scale-down.stepdown.internal
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Fail
    timeoutSeconds: 10
    matchPolicy: Equivalent
    namespaceSelector: *namespace
    rules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets, statefulsets/scale], scope: Namespaced}
    matchConditions:
      - name: removes-some-brokers
        expression: >-
          request.name == 'stepdown' && has(object.spec.replicas) && has(oldObject.spec.replicas) &&
          object.spec.replicas > 0 && (object.spec.replicas < oldObject.spec.replicas ||
          oldObject.spec.replicas > 0 &&
          object.spec.?ordinals.?start.orValue(0) != oldObject.spec.?ordinals.?start.orValue(0))
    clientConfig: *client
  {{- if include "stepdown.gatesZookeeper" . }}
  - name: zookeeper.stepdown.internal
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    failurePolicy: Ignore
    timeoutSeconds: 10
    matchPolicy: Equivalent
    namespaceSelector: *namespace
    objectSelector:
      matchLabels: {app.kubernetes.io/name: stepdown-zookeeper}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods], scope: Namespaced}
    {{- /* The API server decides these itself, so no fault of the gate can block a repair or the way out. */}}
    matchConditions:
      - name: is-ready
        expression: >-
          !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions) &&
          oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
      - name: is-not-forced
        expression: "!has(request.options.gracePeriodSeconds) || request.options.gracePeriodSeconds > 1"
    clientConfig: *client
  {{- end }}
{{- end }}
