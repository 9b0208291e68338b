apiVersion: v1
kind: ServiceAccount
metadata:
  name: pessoa
  labels: {app.kubernetes.io/name: pessoa}
# The nodes do not call Kubernetes. EKS mounts a token of its own for the role.
automountServiceAccountToken: false
