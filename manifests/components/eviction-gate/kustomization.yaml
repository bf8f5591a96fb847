# `kubectl drain` waits until a broker leads nothing, before its pod is deleted: the API server asks the brokers' sidecars
# about every eviction in the namespace. `manifests/gate-certificate` makes the Secret and puts the CA into the webhook.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [gate.yaml]
# A var is resolved last, after the user's overlay has set the namespace. A replacement would run before that.
vars:
  - name: STEPDOWN_GATE_NAMESPACE
    objref:
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingWebhookConfiguration
      name: stepdown-eviction-gate-$(STEPDOWN_GATE_NAMESPACE)
    fieldref:
      fieldPath: webhooks[0].clientConfig.service.namespace
configurations: [vars.yaml]
patches:
  - target:
      kind: StatefulSet
      name: stepdown
    path: sidecar.yaml
  - target:
      kind: NetworkPolicy
      name: stepdown
    patch: |
      - op: add
        path: /spec/ingress/-
        value: {ports: [{port: 9443}]}
