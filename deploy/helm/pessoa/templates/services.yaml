{{- $name := include "pessoa.name" . }}
{{- $kept := include "pessoa.keptIfAdopted" . | fromJson -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "pessoa.metadata" (list . $name $kept) | nindent 2 }}
spec:
  clusterIP: None
  # A node is ready only once it has found the others, and it serves clients while its replicas catch up.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ quote $name }}}
  ports:
    - {name: rpc, port: 18880}
    - {name: peer, port: 18881}
    - {name: http, port: 18882}
    - {name: kafka, port: 9092}
---
# For Kafka's clients. A DNS cache keeps the addresses of former pods in the name above, and a client would wait for one of those.
apiVersion: v1
kind: Service
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-bootstrap" $name) $kept) | nindent 2 }}
spec:
  selector: {app.kubernetes.io/name: {{ quote $name }}}
  ports: [{name: kafka, port: 9092}]
{{- range $ordinal := until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" $name $ordinal }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pessoa.metadata" (list $ $pod $kept) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  ports:
    - {name: rpc, port: 18880}
    - {name: http, port: 18882}
    - {name: kafka, port: 9092}
{{- with $.Values.external }}
{{- if .enabled }}
{{- $port := add .firstNodePort (mul 2 $ordinal) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pessoa.metadata" (list $ (printf "%s-external" $pod) $kept (toJson .annotations | replace "{ordinal}" (toString $ordinal) | fromJson)) | nindent 2 }}
spec:
  type: {{ .type }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  ports:
    - {name: rpc, port: 18880, targetPort: 18884{{ if eq .type "NodePort" }}, nodePort: {{ $port }}{{ end }}}
    - {name: kafka, port: 9092, targetPort: 9094{{ if eq .type "NodePort" }}, nodePort: {{ add1 $port }}{{ end }}}
{{- end }}
{{- end }}
{{- end }}
