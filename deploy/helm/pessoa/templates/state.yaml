{{- /* The Jobs add keys of their own. */ -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-state" (include "pessoa.name" .)) (include "pessoa.keptIfAdopted" . | fromJson)) | nindent 2 }}
data:
  # The hook in prepare.yaml lowers this before it removes nodes.
  replicas: {{ int .Values.replicas | quote }}
  objects: {{ include "pessoa.objects" . | toJson }}
