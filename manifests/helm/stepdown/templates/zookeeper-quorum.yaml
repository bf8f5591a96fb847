{{- /* A RollingUpdate awaits the pods with higher numbers, but deletes a pod even while one with a lower number is down. */}}
{{- if not .Values.zookeeper.connect }}
{{- $name := printf "stepdown-zookeeper-%s" .Release.Namespace }}
{{- $hasPolicy := and .Values.evictionGate.enabled (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}

{{- /* Helm creates the policy after it has changed the StatefulSet, so only an existing one protects this upgrade. */}}
{{- if not (and $hasPolicy (lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" $name)) }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "stepdown-zookeeper" }}
{{- if and (eq (dig "spec" "updateStrategy" "type" "" $live) "RollingUpdate") (ne (dig "metadata" "annotations" "stepdown/pod" "" $live) (include "stepdown.zookeeperPod" . | sha256sum)) }}
{{- /* One ready pod proves that there is a quorum to lose. */}}
{{- range ternary (until 2) list (gt (dig "status" "readyReplicas" 0 $live | int) 0) }}
{{- $server := lookup "v1" "Pod" $.Release.Namespace (printf "stepdown-zookeeper-%d" .) }}
{{- if or (dig "metadata" "deletionTimestamp" "" $server) (not (contains `"status":"True","type":"Ready"` (toJson $server.status))) }}
{{- fail (printf "stepdown-zookeeper-%d is not ready, so ZooKeeper would lose its quorum when this upgrade restarts stepdown-zookeeper-2: wait until it is ready, or see \"Without the admission policy\" in docs/operating/kubernetes-upgrades.md" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $hasPolicy }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  paramKind: {apiVersion: v1, kind: Pod}
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods], resourceNames: [stepdown-zookeeper-1, stepdown-zookeeper-2]}
  matchConditions:
    {{- /* A person's deletion is the way out, and that of a pod outside the quorum may be the cure. */}}
    - name: kubernetes-stops-a-ready-server
      expression: >-
        request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager'] &&
        oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
  validations:
    - expression: >-
        !has(params.metadata.deletionTimestamp) && params.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
      messageExpression: >-
        'ZooKeeper needs this pod for its quorum until ' + params.metadata.name + ' is ready; if that pod needs this change, delete it'
{{- range until 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-{{ . }}
  {{- include "stepdown.commonLabels" $ }}
spec:
  policyName: {{ $name }}
  paramRef: {name: stepdown-zookeeper-{{ . }}, namespace: {{ quote $.Release.Namespace }}, parameterNotFoundAction: Deny}
  validationActions: [Deny]
{{- end }}
{{- end }}
{{- end }}
