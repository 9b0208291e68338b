{{/* The values of each pipeline, with its name and all its files, as a JSON list. */}}
{{- define "pessoa.workers" -}}
{{- $all := list }}
{{- range $key, $worker := .Values.pipelines }}
{{- $own := dict "name" (printf "%s-pipeline-%s" (include "pessoa.name" $) $key) "files" (dict "pipeline.toml" $worker.file) }}
{{- $all = append $all (mergeOverwrite (deepCopy $worker) $own) }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{/* The names of the console's and the registry's Deployments, as a JSON list. */}}
{{- define "pessoa.servers" -}}
{{- $names := list }}
{{- range $server := list "console" "registry" }}
{{- if (index $.Values $server).enabled }}{{ $names = append $names (printf "%s-%s" (include "pessoa.name" $) $server) }}{{ end }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{/* The names of all Deployments, as a JSON list. */}}
{{- define "pessoa.deployments" -}}
{{- $names := include "pessoa.servers" . | fromJsonArray }}
{{- range include "pessoa.workers" . | fromJsonArray }}{{ $names = append $names .name }}{{ end }}
{{- toJson $names }}
{{- end }}

{{/* Takes the values of a Deployment. */}}
{{- define "pessoa.clientResources" -}}
resources: {{ .resources | default (dict "requests" (dict "cpu" "50m" "memory" "64Mi")) | toJson }}
{{- end }}

{{/* These three take the root, the name of a Deployment, and its values. */}}
{{- define "pessoa.clientEnv" -}}
{{- $root := index . 0 }}
{{- $state := printf "%s-state" (include "pessoa.name" $root) }}
{{- include "pessoa.env" "" }}
- {name: PESSOA_BOOTSTRAP, value: {{ include "pessoa.bootstrap" $root | quote }}}
# The container waits for this key, which the rollout adds once the topics exist. A worker would create them with other settings.
- name: MAY_START
  valueFrom: {configMapKeyRef: {name: {{ $state }}, key: start.{{ index . 1 }}}}
{{- if not (or $root.Values.insecure (index . 2).loginSecret) }}
# While an open cluster gets its secret, the pod goes on without a login. The rollout replaces it when there is one.
- name: PESSOA_CLIENT_SETTINGS
  valueFrom: {configMapKeyRef: {name: {{ $state }}, key: login.{{ index . 1 }}, optional: true}}
{{- end }}
{{- end }}

{{- define "pessoa.clientMounts" -}}
{{- include "pessoa.mounts" "" }}
{{- if or (index . 2).loginSecret (not (index . 0).Values.insecure) }}
- {name: login, mountPath: /etc/pessoa-login, readOnly: true}
{{- end }}
{{- end }}

{{- define "pessoa.clientVolumes" -}}
{{- include "pessoa.volumes" "" }}
{{- if (index . 2).loginSecret }}
- {name: login, secret: {secretName: {{ quote (index . 2).loginSecret }}, defaultMode: 288}}
{{- else if not (index . 0).Values.insecure }}
- name: login
  secret:
    secretName: {{ include "pessoa.name" (index . 0) }}-logins
    defaultMode: 288
    optional: true
    items: [{key: {{ index . 1 }}, path: settings}, {key: authority.pem, path: authority.pem}]
{{- end }}
{{- end }}
