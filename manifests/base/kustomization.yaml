apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - account.yaml
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - network.yaml
components: [../components/production]
configMapGenerator:  # its name has a hash of the content: a changed setting makes a new revision for `stepdown roll`
  - name: stepdown
    files: [broker.yaml, sidecar.yaml]
    options:
      annotations:  # pods that have not been rolled still need the previous one
        argocd.argoproj.io/compare-options: IgnoreExtraneous
        argocd.argoproj.io/sync-options: Prune=false
        kustomize.toolkit.fluxcd.io/prune: disabled
