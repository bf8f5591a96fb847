{{- if not .Values.zookeeper.connect }}
{{- $labels := "app.kubernetes.io/name: stepdown-zookeeper" }}
{{- $zookeeper := .Values.zookeeper }}
{{- $pod := include "stepdown.zookeeperPod" . }}

{{- /* A RollingUpdate deletes the last pod even while another is down, and server-side apply cannot change it to OnDelete. */}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "stepdown-zookeeper" }}
{{- $restarts := and (eq (dig "spec" "updateStrategy" "type" "" $live) "RollingUpdate") (ne (dig "metadata" "annotations" "stepdown/pod" "" $live) (sha256sum $pod)) }}
{{- $ready := list }}
{{- range $i := until 3 }}
{{- $server := lookup "v1" "Pod" $.Release.Namespace (printf "stepdown-zookeeper-%d" $i) }}
{{- range dig "status" "conditions" list $server }}
{{- if and (eq .type "Ready") (eq .status "True") (not $server.metadata.deletionTimestamp) }}{{ $ready = append $ready $i }}{{ end }}
{{- end }}
{{- end }}
{{- /* One ready pod proves that there is a quorum to lose. */}}
{{- range until 2 }}
{{- if and $restarts $ready (not (has . $ready)) }}
{{- fail (printf "stepdown-zookeeper-%d is not ready, so ZooKeeper would lose its quorum when this upgrade restarts stepdown-zookeeper-2: wait until it is ready, or see \"Change ZooKeeper while a server is down\" in docs/operating/kubernetes-upgrades.md" .) }}
{{- end }}
{{- end }}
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
  annotations: {stepdown/pod: {{ sha256sum $pod | quote }}}
spec:
  serviceName: stepdown-zookeeper
  replicas: 3
  podManagementPolicy: Parallel  # no server is ready without a quorum
  {{- /* With minReadySeconds, a node drain could evict one server while Kubernetes waits to replace another. */}}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template: {{- $pod | nindent 4 }}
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
      command: [/bin/bash, -euc, {{ .Files.Get "scripts/run-zookeeper" | quote }}]
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
      ports:
        - {name: client, containerPort: 2181}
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
