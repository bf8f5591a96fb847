{{- $broker := dict "listeners" "PLAINTEXT://:9092" "admin.listener" ":9644" "log.dirs" "/var/lib/stepdown-broker/data"
  "zookeeper.connect" (include "stepdown.zookeeperConnect" .) }}
{{- $sidecar := dict "admin.endpoints" "http://127.0.0.1:9644,http://stepdown-brokers:9644" "http.listener" ":9645" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: stepdown
  namespace: {{ quote $.Release.Namespace }}
data:
  broker.yaml: |
    {{- mergeOverwrite $broker .Values.config | toYaml | nindent 4 }}
  sidecar.yaml: |
    {{- mergeOverwrite $sidecar .Values.sidecarConfig | toYaml | nindent 4 }}
