# The three nodes with a service account of their own, which can have a role for the bucket: docs/reference/bucket.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
  - service-account.yaml
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: pessoa}
      spec: {template: {spec: {serviceAccountName: pessoa}}}
