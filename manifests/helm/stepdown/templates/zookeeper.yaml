{{- if not .Values.zookeeper.connect }}
{{- $labels := "app.kubernetes.io/name: stepdown-zookeeper" }}
{{- $zookeeper := .Values.zookeeper }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: stepdown-zookeeper
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
data:
  zoo.cfg: |
    dataDir=/var/lib/zookeeper
    clientPort=2181
    tickTime=500
    initLimit=40
    syncLimit=8
    minSessionTimeout=4000
    maxSessionTimeout=40000
    maxClientCnxns=0
    admin.enableServer=false
    4lw.commands.whitelist=srvr,mntr
    autopurge.purgeInterval=1
    quorumListenOnAllIPs=true
    {{- range until 3 }}
    server.{{ add1 . }}=stepdown-zookeeper-{{ . }}.stepdown-zookeeper.{{ $.Release.Namespace }}.svc:2888:3888
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: stepdown-zookeeper
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # servers need each other's addresses to become ready
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: client, port: 2181}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stepdown-zookeeper
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  serviceName: stepdown-zookeeper
  replicas: 3
  podManagementPolicy: Parallel  # no server is ready without a quorum
  {{- /* The roll replaces the pods. A RollingUpdate would delete the last one even while another is down. The null lets
  client-side apply change the strategy. */}}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template: {{- include "stepdown.zookeeperPod" . | nindent 4 }}
  volumeClaimTemplates: {{- include "stepdown.claim" $zookeeper.storage | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stepdown-zookeeper
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
# ZooKeeper holds the users and ACLs, and its servers do not authenticate each other.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: stepdown-zookeeper
  namespace: {{ quote $.Release.Namespace }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  podSelector:
    matchLabels: {{- $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: stepdown}}}]
      ports: [{port: 2181}]
    - from: [{podSelector: {matchLabels: {{ fromYaml $labels | toJson }}}}]
      ports: [{port: 2888}, {port: 3888}]
    - ports: [{port: 7000}]
{{- end }}
{{- end }}

{{- define "stepdown.zookeeperPod" }}
{{- $labels := "app.kubernetes.io/name: stepdown-zookeeper" }}
{{- $zookeeper := .Values.zookeeper -}}
metadata:
  labels: {{ include "stepdown.labels" (list . (fromYaml $labels) $zookeeper.podLabels) }}
  {{- with $zookeeper.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{- include "stepdown.podSecurity" . | nindent 4 }}
  {{- include "stepdown.placement" (dict "values" $zookeeper "labels" $labels "root" .) | nindent 2 }}
  containers:
    - name: zookeeper
      image: {{ quote $zookeeper.image }}
      command: [/bin/bash, -euc, {{ .Files.Get "scripts/run-zookeeper" | quote }}, zookeeper, {{ .Files.Get "scripts/export-zookeeper" | quote }}]
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
      ports:
        - {name: client, containerPort: 2181}
        - {name: metrics, containerPort: 7000}
      {{- /* A server without a quorum responds too, so only one that hangs is restarted. */}}
      {{- $responds := list "/bin/bash" "-c" "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && read -r <&3" | toJson }}
      startupProbe:  # it responds only after it has loaded its data
        exec: {command: {{ $responds }}}
        periodSeconds: 5
        timeoutSeconds: 5
        failureThreshold: 360
      livenessProbe:
        exec: {command: {{ $responds }}}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        terminationGracePeriodSeconds: 5
      readinessProbe:  # a member of the quorum: the disruption budget counts ready pods
        exec:
          {{- /* A timeout kills only the first process. A grep that outlived it would keep a hung server ready. */}}
          command: [/bin/bash, -c, "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && exec grep -Eq '^Mode: (leader|follower)' <&3"]
        initialDelaySeconds: 30  # no other server may stop while DNS caches have this one's previous address
        periodSeconds: 5
        timeoutSeconds: 5
      securityContext: {{ include "stepdown.containerSecurity" . }}
      resources: {{ toJson $zookeeper.resources }}
      volumeMounts:
        - {name: config, mountPath: /etc/stepdown-zookeeper, readOnly: true}
        - {name: data, mountPath: /var/lib/zookeeper}
  volumes:
    - {name: config, configMap: {name: stepdown-zookeeper}}
{{- end }}
