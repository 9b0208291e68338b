{{- /* The rollout stores here the certificate authority, and a login for each Deployment. A pod mounts only its own. */ -}}
{{- if not .Values.insecure -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-logins" (include "pessoa.name" .))) | nindent 2 }}
{{- end }}
