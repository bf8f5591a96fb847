{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- $webhook := .Values.webhook }}
{{- $pods := include "gate.pods" . | fromJson }}
{{- $failsClosed := not (empty (include "gate.failsClosed" .)) }}
{{- /* The webhooks outlive a deleted namespace, but the gate's RoleBinding does not. */}}
{{- $installed := printf "authorizer.serviceAccount('%s', '%s').group('').resource('pods').subresource('eviction').namespace('%s').name('%s').check('create').allowed()" $namespace $name $namespace (include "gate.probePod" .) }}
{{- /* A new certificate or token in an upgrade would disable the gate until its pods reload them. */}}
{{- $data := (lookup "v1" "Secret" $namespace (printf "%s-webhook" $name)).data | default dict }}
{{- if or $webhook.token (not $data.token) }}
{{- $_ := set $data "token" ($webhook.token | default (randAlphaNum 40 | lower) | b64enc) }}
{{- end }}
{{- if not (or $webhook.secretName (get $data "tls.crt")) }}
{{- $authority := genCA "stepdown gate CA" 3650 }}
{{- $issued := genSignedCert $name nil (list (printf "%s.%s.svc" $name $namespace)) 3650 $authority }}
{{- $data = merge $data (dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key)) }}
{{- end }}
{{- $ca := ternary (get $data "ca.crt") (b64enc $webhook.caBundle) (empty $webhook.secretName) }}
{{- if not (or $ca $webhook.annotations) }}
{{- fail "webhook.secretName needs webhook.caBundle, or webhook.annotations that inject one" }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-webhook
  namespace: {{ quote $.Release.Namespace }}
data: {{ toJson $data }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  {{- /* Replicas that still enforce leave the Service at once, even if no new one can start. */}}
  selector: {{ merge (include "gate.labels" . | fromYaml) (ternary (dict "stepdown/mode" "warn") dict (eq .Values.mode "warn")) | toJson }}
  ports:
    - {name: webhook, port: 443, targetPort: webhook}
    - {name: status, port: 9645, targetPort: status}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: {{ $name }}.{{ $namespace }}
  {{- /* AKS would otherwise edit the namespaceSelector, and Helm 4 fails on a field that another client owns. */}}
  annotations: {{ merge (deepCopy ($webhook.annotations | default dict)) (dict "admissions.enforcer/disabled" "true") | toJson }}
webhooks:
  {{- range $operation := ternary (list "evictions" "deletions") (list "evictions") (not (empty (include "gate.deletions" .))) }}
  {{- /* A gate that fails closed splits the requests between two webhooks. It checks both kinds while it is up. */}}
  {{- range $policy := ternary (list "Fail" "Ignore") (list "Ignore") $failsClosed }}
  {{- $others := and $failsClosed (eq $policy "Ignore") }}
  - name: {{ if $others }}other-{{ end }}{{ $operation }}.gate.stepdown.internal
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    failurePolicy: {{ $policy }}
    timeoutSeconds: 15
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote $namespace }}}
    clientConfig:
      service:
        name: {{ $name }}
        namespace: {{ quote $namespace }}
        path: /v1/admissions{{ if not $webhook.clientCA }}/{{ b64dec $data.token }}{{ end }}
      {{- with $ca }}
      caBundle: {{ . }}
      {{- end }}
    {{- if eq $operation "evictions" }}
    {{- /* An Eviction has no labels, so the gate is asked about every pod of the namespace. Its own fail open. */}}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods/eviction]}
    {{- if $failsClosed }}
    matchConditions:
      - name: fails-closed
        expression: >-
          {{ if $others }}!{{ end }}((request.name.matches({{ toJson $pods.pattern }}) ||
          request.name == '{{ include "gate.probePod" $ }}') &&
          !request.name.matches('^{{ $name }}-([bcdf4-9]{5,10}|verify-.+)-[a-z0-9]{5}$') && {{ $installed }})
    {{- end }}
    {{- else }}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}
    objectSelector: {{ toJson $pods.selector }}
    {{- /* The API server applies these exemptions itself, so they also hold while the gate is down. */}}
    matchConditions:
      - name: running
        expression: >-
          !has(oldObject.metadata.deletionTimestamp) && !(oldObject.status.phase in ['Succeeded', 'Failed']) &&
          has(oldObject.status.containerStatuses) && oldObject.status.containerStatuses.exists(c, has(c.state.running))
      - name: no-override
        expression: >-
          !has(oldObject.metadata.annotations) || !('stepdown/allow-stop' in oldObject.metadata.annotations) ||
          oldObject.metadata.annotations['stepdown/allow-stop'] != 'true'
      - name: no-cleanup
        expression: >-
          !['namespace-controller', 'generic-garbage-collector'].exists(
          c, request.userInfo.username == 'system:serviceaccount:kube-system:' + c)
      {{- if $failsClosed }}
      {{- /* Neither the repair of an unready pod nor a forced deletion may depend on the gate. */}}
      - name: fails-closed
        expression: >-
          {{ if $others }}!{{ end }}(has(oldObject.status.conditions) &&
          oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') &&
          !(has(request.options.gracePeriodSeconds) &&
          request.options.gracePeriodSeconds < oldObject.spec.terminationGracePeriodSeconds &&
          (request.options.gracePeriodSeconds == 0 || request.userInfo.username.startsWith('system:serviceaccount:') ||
          request.userInfo.username == 'system:kube-controller-manager')) &&
          {{ $installed }})
      {{- end }}
    {{- end }}
  {{- end }}
  {{- end }}
