{{- /* manifests/base and manifests/components explain the fields that they share with this file. */}}
{{- $labels := include "stepdown.brokerLabels" . }}
{{- $protocol := include "stepdown.protocol" . }}
{{- $domain := .Values.external.domain }}
{{- $annotations := dict
  "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "control,sidecar-state"
  "stepdown/stop-timeout" (printf "%ds" (int .Values.terminationGracePeriodSeconds))
  "stepdown/config-checksum" (include (print .Template.BasePath "/config.yaml") . | sha256sum) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
  annotations:
    stepdown/protocol: {{ $protocol }}
spec:
  serviceName: stepdown-brokers
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations: {{- merge $annotations .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      serviceAccountName: stepdown
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "stepdown.podSecurity" . | nindent 8 }}
      topologySpreadConstraints: {{- include "stepdown.spread" $labels | nindent 8 }}
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      initContainers:
        {{- if .Values.racks.nodeLabel }}
        {{- /* The downward API does not expose a node's labels. */}}
        - name: rack
          image: {{ quote .Values.image }}
          command: [/bin/bash, -euc, {{ .Files.Get "scripts/read-rack" | quote }}]
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: LABEL, value: {{ quote .Values.racks.nodeLabel }}}
          securityContext: {{ include "stepdown.containerSecurity" . }}
          resources: {{ include "stepdown.smallResources" . }}
          volumeMounts:
            - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            - {name: control, mountPath: /run/stepdown-sidecar}
        {{- end }}
        {{- if .Values.sasl.secretName }}
        {{- /* Brokers cannot authenticate to each other until their user is in ZooKeeper. */}}
        - name: users
          image: {{ quote .Values.image }}
          command: [/bin/bash, -euc, {{ .Files.Get "scripts/set-users" | quote }}]
          env:
            - {name: ZOOKEEPER, value: {{ include "stepdown.zookeeperConnect" . | quote }}}
          securityContext: {{ include "stepdown.containerSecurity" . }}
          resources: {{ include "stepdown.smallResources" . }}
          volumeMounts:
            - {name: users, mountPath: /etc/stepdown-users, readOnly: true}
        {{- end }}
        - name: sidecar
          image: {{ quote .Values.image }}
          restartPolicy: Always
          command: [/usr/sbin/stepdown-sidecar]
          env:
            - {name: STEPDOWN_SIDECAR_BROKER_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - name: STEPDOWN_SIDECAR_STOP_TIMEOUT
              valueFrom: {fieldRef: {fieldPath: "metadata.annotations['stepdown/stop-timeout']"}}
            {{- if or .Values.events .Values.evictionGate.enabled }}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            {{- end }}
            {{- if .Values.events }}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: STEPDOWN_SIDECAR_KUBERNETES_POD, value: $(POD_NAMESPACE)/$(POD_NAME)/$(POD_UID)}
            {{- end }}
            {{- if .Values.evictionGate.enabled }}
            - {name: STEPDOWN_SIDECAR_GATE_LISTENER, value: ":9443"}
            - {name: STEPDOWN_SIDECAR_GATE_STATEFULSET, value: $(POD_NAMESPACE)/stepdown}
            - {name: STEPDOWN_SIDECAR_GATE_TLS_CERT_FILE, value: /etc/stepdown-gate/tls.crt}
            - {name: STEPDOWN_SIDECAR_GATE_TLS_KEY_FILE, value: /etc/stepdown-gate/tls.key}
            {{- with .Values.evictionGate.leavingTaints }}
            - {name: STEPDOWN_SIDECAR_GATE_LEAVING_TAINTS, value: {{ join "," . | quote }}}
            {{- end }}
            {{- end }}
          ports:
            - {name: status, containerPort: 9645}
            {{- if .Values.evictionGate.enabled }}
            - {name: gate, containerPort: 9443}
            {{- end }}
          securityContext: {{ include "stepdown.containerSecurity" . }}
          resources: {{ include "stepdown.smallResources" . }}
          volumeMounts:
            - {name: config, mountPath: /etc/stepdown, readOnly: true}
            - {name: control, mountPath: /run/stepdown-sidecar}
            - {name: sidecar-state, mountPath: /var/lib/stepdown-sidecar}
            {{- if .Values.events }}
            - {name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
            {{- if .Values.evictionGate.enabled }}
            - {name: gate-certificate, mountPath: /etc/stepdown-gate, readOnly: true}
            {{- end }}
      containers:
        - name: broker
          image: {{ quote .Values.image }}
          command:
            {{- if .Values.racks.nodeLabel }}
            - /bin/sh
            - -ec
            - read -r STEPDOWN_BROKER_RACK </run/stepdown-sidecar/rack; export STEPDOWN_BROKER_RACK; exec "$0" "$@"
            {{- end }}
            - /usr/sbin/stepdown-broker
            - --config
            - /etc/stepdown/broker.yaml
          {{- /* Settings that depend on the pod's ports and volumes are variables: an outdated pod also sees the new ConfigMap. */}}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: STEPDOWN_BROKER_NAME, value: $(POD_NAME)}
            - name: STEPDOWN_ADVERTISED_LISTENERS
              value: {{ $protocol }}://$(POD_NAME).stepdown-brokers.$(POD_NAMESPACE).svc:9092
                {{- with $domain }},EXTERNAL://$(POD_NAME).{{ . }}:9094{{ end }}
            {{- if or $domain (ne $protocol "PLAINTEXT") }}
            - {name: STEPDOWN_LISTENERS, value: "{{ $protocol }}://:9092{{ if $domain }},EXTERNAL://:9094{{ end }}"}
            - {name: STEPDOWN_INTER_BROKER_LISTENER_NAME, value: {{ $protocol }}}
            {{- end }}
            {{- if $domain }}
            - {name: STEPDOWN_LISTENER_SECURITY_PROTOCOL_MAP, value: "{{ $protocol }}:{{ $protocol }},EXTERNAL:{{ $protocol }}"}
            {{- end }}
            {{- if .Values.tls.secretName }}
            - {name: STEPDOWN_SSL_CERTIFICATE_LOCATION, value: /etc/stepdown-tls/tls.crt}
            - {name: STEPDOWN_SSL_KEY_LOCATION, value: /etc/stepdown-tls/tls.key}
            - {name: STEPDOWN_SSL_TRUSTSTORE_LOCATION, value: /etc/stepdown-tls/ca.crt}
            {{- end }}
            {{- with .Values.sasl.secretName }}
            - {name: BROKER_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: broker}}}
            - {name: STEPDOWN_SASL_ENABLED_MECHANISMS, value: "SCRAM-SHA-256,SCRAM-SHA-512"}
            - {name: STEPDOWN_SASL_MECHANISM_INTER_BROKER_PROTOCOL, value: SCRAM-SHA-512}
            - name: STEPDOWN_SASL_JAAS_CONFIG
              value: ScramLoginModule required username="broker" password="$(BROKER_PASSWORD)";
            {{- end }}
            {{- /* Without a limit, the downward API would report the node's memory. */}}
            {{- if dig "limits" "memory" "" .Values.resources }}
            - {name: STEPDOWN_MEMORY_LIMIT_BYTES, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
            {{- end }}
            - {name: STEPDOWN_SIDECAR_BROKER_NAME, value: $(POD_NAME)}
            - name: STEPDOWN_SIDECAR_STOP_TIMEOUT
              valueFrom: {fieldRef: {fieldPath: "metadata.annotations['stepdown/stop-timeout']"}}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: admin, containerPort: 9644}
            {{- if $domain }}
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
            - {name: config, mountPath: /etc/stepdown, readOnly: true}
            - {name: control, mountPath: /run/stepdown-sidecar}
            - {name: data, mountPath: /var/lib/stepdown-broker}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/stepdown-tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: stepdown}}
        - {name: control, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        - {name: sidecar-state, emptyDir: {sizeLimit: 16Mi}}
        {{- if or .Values.events .Values.racks.nodeLabel }}
        - name: api-token
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 3600}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
        {{- if .Values.evictionGate.enabled }}
        - {name: gate-certificate, secret: {secretName: {{ .Values.evictionGate.secretName | default "stepdown-gate" | quote }}}}
        {{- end }}
        {{- with .Values.tls.secretName }}
        {{- /* With the keys listed, the pod's events name a missing one. */}}
        - name: tls
          secret:
            secretName: {{ quote . }}
            items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
        {{- end }}
        {{- with .Values.sasl.secretName }}
        - {name: users, secret: {secretName: {{ quote . }}}}
        {{- end }}
  volumeClaimTemplates: {{- include "stepdown.claim" .Values.storage | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
spec:
  {{- /* A budget knows no racks, so only the gate makes a higher number safe. */}}
  maxUnavailable: {{ and .Values.evictionGate.enabled (get .Values.config "drain.slot.max.unavailable") | default 1 | int }}
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {{- $labels | nindent 6 }}
