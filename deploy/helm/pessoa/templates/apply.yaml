{{- if .Values.apply.file -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-apply" (include "pessoa.name" .))) | nindent 2 }}
data: {{ merge (dict "apply.toml" .Values.apply.file) .Values.apply.files | toJson }}
{{- end }}
