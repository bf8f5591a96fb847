apiVersion: v1
kind: Service
metadata:
  name: stepdown-gate
spec:
  publishNotReadyAddresses: true  # the sidecar of a drained or terminating broker still responds
  selector:
    app.kubernetes.io/name: stepdown
    app.kubernetes.io/component: broker
  ports:
    - name: gate
      port: 443
      targetPort: 9443  # by number: before 1.33 a Service does not find the name of a native sidecar's port, and has no endpoints
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: stepdown-eviction-gate-$(STEPDOWN_GATE_NAMESPACE)  # cluster-wide, so unique per installation
webhooks:
  - name: eviction-gate.stepdown.internal
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    # Nobody answers: the eviction goes on. The disruption budget and the pod's own preStop stand below.
    failurePolicy: Ignore
    timeoutSeconds: 10
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: $(STEPDOWN_GATE_NAMESPACE)
        stepdown/eviction-gate: enabled
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
    clientConfig:
      service:
        name: stepdown-gate
        namespace: default
        path: /v1/evictions
        port: 443
  - name: scale-down.stepdown.internal
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Fail  # nothing else guards a scale-down; any other update and a scale to 0 do not call this
    timeoutSeconds: 10
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: $(STEPDOWN_GATE_NAMESPACE)
        stepdown/eviction-gate: enabled
    rules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        scope: Namespaced
    matchConditions:
      - name: removes-some-brokers
        expression: >-
          request.name == 'stepdown' && has(object.spec.replicas) && has(oldObject.spec.replicas) &&
          object.spec.replicas > 0 && (object.spec.replicas < oldObject.spec.replicas ||
          oldObject.spec.replicas > 0 &&
          object.spec.?ordinals.?start.orValue(0) != oldObject.spec.?ordinals.?start.orValue(0))
    clientConfig:
      service:
        name: stepdown-gate
        namespace: default
        path: /v1/evictions
        port: 443
