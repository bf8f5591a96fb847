apiVersion: v1
kind: Service
metadata:
  name: stepdown-gate
spec:
  publishNotReadyAddresses: true  # a broker that was drained is not ready; its sidecar answers all the same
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
