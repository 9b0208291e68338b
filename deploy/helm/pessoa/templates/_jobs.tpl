{{/* The beginning of a Job's pod. Takes the root, the name of the part, and that of its service account. */}}
{{- define "pessoa.jobPod" -}}
metadata:
  {{- include "pessoa.podMetadata" (list (index . 0) (index . 1) dict dict) | nindent 2 }}
spec:
  {{- include "pessoa.pod" (index . 0) | nindent 2 }}
  serviceAccountName: {{ index . 2 }}
  restartPolicy: Never
  terminationGracePeriodSeconds: 5
{{- end }}

{{- define "pessoa.jobContainer" -}}
{{ include "pessoa.container" . }}
resources: {{ toJson .Values.jobResources }}
{{- end }}

{{/* A command that checks the workers' files, notes their rights in /tmp/rights, and runs a script. Takes the root and the script. */}}
{{- define "pessoa.jobCommand" -}}
{{- $root := index . 0 }}
{{- $lines := list ($root.Files.Get "files/note-rights.sh") }}
{{- range include "pessoa.servers" $root | fromJsonArray }}
{{- $lines = append $lines (printf ": > /tmp/rights/%s" .) }}
{{- end }}
{{- range include "pessoa.workers" $root | fromJsonArray }}
{{- $lines = append $lines (printf "note_rights %s run --rights /etc/pessoa-workers/%[1]s/pipeline.toml" .name) }}
{{- end -}}
command: [bash, -c, {{ append $lines (index . 1) | join "\n" | replace "$" "$$" | toJson }}, pessoa]
{{- end }}

{{/* The arguments that all steps take. */}}
{{- define "pessoa.stepArgs" -}}
- {{ include "pessoa.name" . | quote }}
- --revision={{ include "pessoa.revision" . }}
{{- range include "pessoa.deployments" . | fromJsonArray }}
- --deployment={{ . }}
{{- end }}
{{- if not .Values.insecure }}
{{- range include "pessoa.servers" . | fromJsonArray }}
- --rights=/tmp/rights/{{ . }}
{{- end }}
{{- range include "pessoa.workers" . | fromJsonArray }}
{{- if not .loginSecret }}
- --rights=/tmp/rights/{{ .name }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
