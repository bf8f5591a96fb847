# The fields in which kustomize expands STEPDOWN_GATE_NAMESPACE.
varReference:
  - kind: ValidatingWebhookConfiguration
    path: metadata/name
  - kind: ValidatingWebhookConfiguration
    path: webhooks/namespaceSelector/matchLabels
