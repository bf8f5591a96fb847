{{/* A broker's pod. manifests/base and manifests/components explain the fields that they share with it. */}}
{{- define "stepdown.pod" -}}
{{- $labels := include "stepdown.brokerLabels" . }}
{{- $external := include "stepdown.externalAddress" . }}
{{- $annotations := include "stepdown.configAnnotations" . | fromYaml }}
{{- $_ := set $annotations "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "control,sidecar-state" }}
{{- /* Settings that no variable can express. */}}
{{- $prologue := list }}
{{- if .Values.racks.nodeLabel }}
{{- $prologue = append $prologue "read -r STEPDOWN_BROKER_RACK </run/stepdown-sidecar/rack; export STEPDOWN_BROKER_RACK" }}
{{- end }}
{{- if and .Values.zookeeper.secretName (not (hasKey .Values.config "zookeeper.digest.file")) }}
{{- $prologue = append $prologue "export STEPDOWN_ZOOKEEPER_DIGEST_FILE=/run/stepdown-sidecar/digest" }}
{{- end }}
{{- $tokenSecret := (.Values.admin).secretName | default "" }}
{{- if and $tokenSecret (not (hasKey .Values.config "admin.token.file")) }}
{{- $prologue = append $prologue "export STEPDOWN_ADMIN_TOKEN_FILE=/run/stepdown-sidecar/token" }}
{{- end }}
{{- if eq .Values.external.serviceType "NodePort" }}
{{- $prologue = append $prologue "a=$STEPDOWN_ADVERTISED_LISTENERS; STEPDOWN_ADVERTISED_LISTENERS=${a%:*}:$((${a##*:} + ${POD_NAME##*-}))" }}
{{- end -}}
metadata:
  labels: {{ include "stepdown.labels" (list . (fromYaml $labels) .Values.podLabels) }}
  annotations: {{- merge $annotations .Values.podAnnotations | toYaml | nindent 4 }}
spec:
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  serviceAccountName: stepdown
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{- include "stepdown.podSecurity" . | nindent 4 }}
  {{- include "stepdown.placement" (dict "values" .Values "labels" $labels "root" .) | nindent 2 }}
  initContainers:
    {{- if .Values.racks.nodeLabel }}
    {{- /* The downward API does not expose a node's labels. */}}
    - name: rack
      image: {{ quote .Values.image }}
      command: [/bin/bash, -euc, {{ include "stepdown.script" (list . "call-api" "read-rack") }}]
      env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: LABEL, value: {{ quote .Values.racks.nodeLabel }}}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{ include "stepdown.containerSecurity" . }}
      resources: {{ toJson .Values.sidecarResources }}
      volumeMounts:
        - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        - {name: control, mountPath: /run/stepdown-sidecar}
    {{- end }}
    {{- $hasOwnGateSecret := and .Values.evictionGate.enabled .Values.evictionGate.secretName }}
    {{- $modes := list }}
    {{- $sharesCredentials := or .Values.sasl.secretName .Values.zookeeper.secretName }}
    {{- if or $sharesCredentials $tokenSecret }}
    {{- $modes = list "start" "watch" }}
    {{- else if or .Values.tls.secretName $hasOwnGateSecret }}
    {{- $modes = list "watch" }}
    {{- end }}
    {{- range $mode := $modes }}
    {{- $watches := eq $mode "watch" }}
    - name: {{ if $.Values.sasl.secretName }}users{{ else }}secrets{{ end }}{{ if $watches }}-watch{{ end }}
      image: {{ quote $.Values.image }}
      command: [/bin/bash, -euc, {{ include "stepdown.script" (list $ "call-api" "check-config" "set-users" "copy-token" "follow-secrets") }}]
      args: [follow-secrets, {{ $mode }}]
      {{- if $watches }}
      restartPolicy: Always
      lifecycle: {preStop: {exec: {command: [/bin/sh, -c, ": >/run/stepdown-sidecar/terminating"]}}}
      {{- end }}
      env:
        - {name: ZOOKEEPER, value: {{ include "stepdown.zookeeperConnect" $ | quote }}}
        - {name: TOKEN_SECRET, value: {{ quote $tokenSecret }}}
        {{- if include "stepdown.closesZnodes" $ }}
        - {name: CLOSES_ZNODES, value: "true"}
        {{- end }}
        - {name: EVENTS, value: {{ quote $.Values.events }}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: BROKER_PASSWORD, value: unused}
        {{- include "stepdown.inUseEnv" $ | nindent 8 }}
        {{- include "stepdown.brokerEnv" $ | nindent 8 }}
        {{- if $hasOwnGateSecret }}
        {{- include "stepdown.gateEnv" $ | nindent 8 }}
        {{- end }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{ include "stepdown.containerSecurity" $ }}
      resources: {{ toJson $.Values.sidecarResources }}
      volumeMounts:
        {{- include "stepdown.brokerMounts" $ | nindent 8 }}
        - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        - {name: control, mountPath: /run/stepdown-sidecar}
        {{- if $sharesCredentials }}
        - {name: in-use, mountPath: /etc/stepdown-in-use, readOnly: true}
        {{- end }}
        {{- if $.Values.sasl.secretName }}
        - {name: users, mountPath: /etc/stepdown-users, readOnly: true}
        {{- end }}
        {{- if $hasOwnGateSecret }}
        {{- include "stepdown.gateMounts" $ | nindent 8 }}
        {{- end }}
    {{- end }}
    - name: sidecar
      image: {{ quote .Values.image }}
      restartPolicy: Always
      command: [/usr/sbin/stepdown-sidecar]
      env:
        - {name: STEPDOWN_SIDECAR_BROKER_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - name: STEPDOWN_SIDECAR_STOP_TIMEOUT
          valueFrom: {fieldRef: {fieldPath: "metadata.annotations['stepdown/stop-timeout']"}}
        {{- if and $tokenSecret (not (hasKey .Values.sidecarConfig "admin.token.file")) }}
        - {name: STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE, value: /run/stepdown-sidecar/token}
        {{- end }}
        {{- if or .Values.events .Values.evictionGate.enabled }}
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        {{- end }}
        {{- if .Values.events }}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: STEPDOWN_SIDECAR_KUBERNETES_POD, value: $(POD_NAMESPACE)/$(POD_NAME)/$(POD_UID)}
        {{- end }}
        {{- if .Values.evictionGate.enabled }}
        {{- include "stepdown.gateEnv" . | nindent 8 }}
        {{- if include "stepdown.gatesZookeeper" . }}
        - {name: STEPDOWN_SIDECAR_GATE_ZOOKEEPER, value: stepdown-zookeeper}
        {{- end }}
        {{- with .Values.evictionGate.leavingTaints }}
        - {name: STEPDOWN_SIDECAR_GATE_LEAVING_TAINTS, value: {{ join "," . | quote }}}
        {{- end }}
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      terminationMessagePolicy: FallbackToLogsOnError
      ports:
        - {name: status, containerPort: 9645}
        {{- if .Values.evictionGate.enabled }}
        - {name: gate, containerPort: 9443}
        {{- end }}
      securityContext: {{ include "stepdown.containerSecurity" . }}
      resources: {{ toJson .Values.sidecarResources }}
      volumeMounts:
        {{- include "stepdown.sidecarMounts" . | nindent 8 }}
        - {name: control, mountPath: /run/stepdown-sidecar}
        - {name: sidecar-state, mountPath: /var/lib/stepdown-sidecar}
        {{- if or .Values.events .Values.evictionGate.enabled }}
        - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        {{- end }}
        {{- if .Values.evictionGate.enabled }}
        {{- include "stepdown.gateMounts" . | nindent 8 }}
        {{- end }}
  containers:
    - name: broker
      image: {{ quote .Values.image }}
      command:
        {{- if $prologue }}
        - /bin/sh
        - -ec
        - {{ append $prologue `exec "$0" "$@"` | join "; " | quote }}
        {{- end }}
        - /usr/sbin/stepdown-broker
        - --config
        - /etc/stepdown/broker.yaml
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        {{- /* A name may be cached, or be deleted while the hooks still need the controller. */}}
        {{- if not (pick .Values.config "admin.advertised" "admin.tls.cert.file") }}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: STEPDOWN_ADMIN_ADVERTISED, value: "[$(POD_IP)]:9644"}
        {{- end }}
        {{- if $.Values.sasl.secretName }}
        - {name: BROKER_PASSWORD, valueFrom: {secretKeyRef: {name: stepdown-in-use, key: broker}}}
        {{- end }}
        {{- include "stepdown.brokerEnv" . | nindent 8 }}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: STEPDOWN_SIDECAR_KUBERNETES_POD, value: $(POD_NAMESPACE)/$(POD_NAME)/$(POD_UID)}
        {{- /* Without a limit, the downward API would report the node's memory. */}}
        {{- if dig "limits" "memory" "" .Values.resources }}
        - {name: STEPDOWN_MEMORY_LIMIT_BYTES, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
        {{- end }}
      terminationMessagePolicy: FallbackToLogsOnError
      ports:
        - {name: kafka, containerPort: 9092}
        - {name: admin, containerPort: 9644}
        {{- if $external }}
        - {name: external, containerPort: 9094}
        {{- end }}
      lifecycle:
        preStop:
          exec:
            command: [/usr/libexec/stepdown/prestop, --result-file, /var/lib/stepdown-broker/last-stop.json]
      startupProbe:
        httpGet: {port: admin, path: /livez}
        periodSeconds: 2
        failureThreshold: 900
      readinessProbe:
        httpGet: {port: admin, path: /readyz}
        periodSeconds: 5
        timeoutSeconds: 3
        failureThreshold: 2
      livenessProbe:
        httpGet: {port: admin, path: /livez}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        terminationGracePeriodSeconds: 90
      securityContext: {{ include "stepdown.containerSecurity" . }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        {{- include "stepdown.brokerMounts" . | nindent 8 }}
        - {name: control, mountPath: /run/stepdown-sidecar}
        - {name: data, mountPath: /var/lib/stepdown-broker}
        - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
  volumes:
    {{- include "stepdown.configVolumes" . | nindent 4 }}
    - {name: control, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
    - {name: sidecar-state, emptyDir: {sizeLimit: 16Mi}}
    - name: api-token
      projected:
        sources:
          - serviceAccountToken: {path: token, expirationSeconds: 3600}
          - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
    {{- if .Values.evictionGate.enabled }}
    {{- include "stepdown.gateVolumes" . | nindent 4 }}
    {{- end }}
    {{- if $sharesCredentials }}
    - {name: in-use, secret: {secretName: stepdown-in-use, optional: true}}
    {{- end }}
    {{- with .Values.sasl.secretName }}
    - name: users
      secret:
        secretName: {{ quote . }}
        {{- /* Every file becomes a user, and the first line of a certificate is no secret. */}}
        {{- if eq . (($.Values.security).secretName | default "") }}
        items: [{key: broker, path: broker}, {key: admin, path: admin}]
        {{- end }}
    {{- end }}
{{- end }}
