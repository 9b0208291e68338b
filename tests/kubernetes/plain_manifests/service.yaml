apiVersion: v1
kind: Service
metadata:
  name: pessoa
  labels: {app.kubernetes.io/name: pessoa}
spec:
  clusterIP: None
  # A node is ready only once it has found the others.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: pessoa}
  ports:
    - {name: rpc, port: 18880}
    - {name: peer, port: 18881}
    - {name: http, port: 18882}
    - {name: kafka, port: 9092}
