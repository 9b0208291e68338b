# The three nodes of release 0.6's plain manifests, which the chart must adopt.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - service.yaml
  - statefulset.yaml
  - disruption-budget.yaml
