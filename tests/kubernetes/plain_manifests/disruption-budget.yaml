apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pessoa
  labels: {app.kubernetes.io/name: pessoa}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: pessoa}
