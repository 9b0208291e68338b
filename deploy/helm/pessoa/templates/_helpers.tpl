{{/* The nodes have the release's name and the selector of the plain manifests, so that the chart can adopt those. */}}

{{/* Takes the root and the name of the part. */}}
{{- define "pessoa.labels" -}}
{{- $root := index . 0 -}}
app.kubernetes.io/name: {{ index . 1 | quote }}
app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
app.kubernetes.io/part-of: pessoa
{{- end }}

{{/* Takes the root and the name of the object. */}}
{{- define "pessoa.metadata" -}}
name: {{ index . 1 | quote }}
namespace: {{ (index . 0).Release.Namespace | quote }}
labels:
  {{- include "pessoa.labels" . | nindent 2 }}
{{- end }}

{{- define "pessoa.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The Services of the first nodes, whose addresses survive restarts. */}}
{{- define "pessoa.bootstrap" -}}
{{- range $ordinal := until (int (min .Values.replicas 3)) -}}
{{ if $ordinal }},{{ end }}{{ $.Release.Name }}-{{ $ordinal }}.{{ $.Release.Namespace }}.svc:18880
{{- end -}}
{{- end }}

{{/* A Job cannot change, so each upgrade has its own. The revision is constant where the chart is only rendered. */}}
{{- define "pessoa.rolloutJob" -}}
{{ .Release.Name }}-rollout-{{ list .Release.Revision .Chart.Version .Values | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* Kubernetes expands $(NAME) in arguments and variables. */}}
{{- define "pessoa.literal" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}

{{/* The Pod Security level "restricted". */}}
{{- define "pessoa.pod" -}}
# Service links would set variables that begin with PESSOA_, which a node reads as settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "pessoa.container" -}}
image: {{ required "set the value image, such as --set image=registry.example.com/pessoa:0.7.0" .Values.image | quote }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "pessoa.smallResources" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
{{- end }}

{{/* These three take the name of the cluster's Secret, which may be empty. A file, unlike a variable, follows a rotation. */}}
{{- define "pessoa.env" -}}
- {name: HOME, value: /tmp}
{{- if . }}
- {name: PESSOA_SECRET_FILE, value: /etc/pessoa-secret/secret}
{{- end }}
{{- end }}

{{- define "pessoa.mounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if . }}
- {name: secret, mountPath: /etc/pessoa-secret, readOnly: true}
{{- end }}
{{- end }}

{{- define "pessoa.volumes" -}}
- {name: tmp, emptyDir: {}}
{{- if . }}
- name: secret
  secret: {secretName: {{ quote . }}, defaultMode: 288, items: [{key: secret, path: secret}]}
{{- end }}
{{- end }}

{{/* A service account with a Role. Takes a dictionary: root, name, rules, and annotations. */}}
{{- define "pessoa.account" -}}
{{- $metadata := include "pessoa.metadata" (list .root .name) }}
{{- with .annotations }}
{{- $metadata = printf "%s\nannotations: %s" $metadata (toJson .) }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote .name }}}
subjects: [{kind: ServiceAccount, name: {{ quote .name }}, namespace: {{ quote .root.Release.Namespace }}}]
{{- end }}

{{/* The names of all Deployments, as a JSON list. */}}
{{- define "pessoa.deployments" -}}
{{- $names := list }}
{{- range $server := list "console" "registry" }}
{{- if (index $.Values $server).enabled }}{{ $names = append $names (printf "%s-%s" $.Release.Name $server) }}{{ end }}
{{- end }}
{{- range $name, $_ := .Values.connectors }}{{ $names = append $names (printf "%s-connector-%s" $.Release.Name $name) }}{{ end }}
{{- range $name, $_ := .Values.queries }}{{ $names = append $names (printf "%s-query-%s" $.Release.Name $name) }}{{ end }}
{{- toJson $names }}
{{- end }}

{{/* The variables of a Deployment's container. Takes the root and its name. */}}
{{- define "pessoa.clientEnv" -}}
{{- $root := index . 0 -}}
- {name: PESSOA_BOOTSTRAP, value: {{ include "pessoa.bootstrap" $root | quote }}}
# The container waits for this key, which the rollout adds once the topics exist. A worker would create them with other settings.
- name: MAY_START
  valueFrom: {configMapKeyRef: {name: {{ $root.Release.Name }}-state, key: start.{{ index . 1 }}}}
{{- end }}
