{{/* The nodes have the release's name and the selector of the plain manifests, so that the chart can adopt those. A parent chart takes that name for itself. */}}
{{- define "pessoa.name" -}}
{{ .Values.fullnameOverride | default (ternary (printf "%s-%s" .Release.Name .Chart.Name) .Release.Name (contains "/charts/" .Template.BasePath)) }}
{{- end }}

{{/* The name of the cluster's Secret; empty for an open cluster. */}}
{{- define "pessoa.secret" -}}
{{ if not .Values.insecure }}{{ .Values.secret | default (include "pessoa.name" .) }}{{ end }}
{{- end }}

{{/* Takes the root and the name of the part. */}}
{{- define "pessoa.labels" -}}
{{- $root := index . 0 -}}
app.kubernetes.io/name: {{ index . 1 | quote }}
app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
app.kubernetes.io/part-of: pessoa
{{- end }}

{{/* Takes the root, the name of the object, and any number of dictionaries with its annotations. */}}
{{- define "pessoa.metadata" -}}
name: {{ index . 1 | quote }}
namespace: {{ (index . 0).Release.Namespace | quote }}
labels:
  {{- include "pessoa.labels" . | nindent 2 }}
{{- $annotations := dict }}
{{- range slice . 2 }}{{ $annotations = merge $annotations . }}{{ end }}
{{- with $annotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/*
The annotations of the nodes' objects, as JSON. Helm counts running nodes as its own even if their adoption is refused, and would delete
them with the release. Where the chart is only rendered, nothing is found here, and nothing uninstalls.
*/}}
{{- define "pessoa.keptIfAdopted" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "pessoa.name" .) }}
{{- $adopts := and $live (not (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live)) }}
{{- if $adopts }}{"helm.sh/resource-policy": "keep"}{{ else }}{}{{ end }}
{{- end }}

{{/* Takes the root, the name of the part, and dictionaries with more labels and with annotations. */}}
{{- define "pessoa.podMetadata" -}}
{{- $values := (index . 0).Values -}}
labels: {{ merge (include "pessoa.labels" . | fromYaml) (index . 2) $values.podLabels | toJson }}
{{- with merge (dict) (index . 3) $values.podAnnotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "pessoa.domain" -}}
{{ include "pessoa.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The Services of the first nodes, whose addresses survive restarts. */}}
{{- define "pessoa.bootstrap" -}}
{{- range $ordinal := until (int (min .Values.replicas 3)) -}}
{{ if $ordinal }},{{ end }}{{ include "pessoa.name" $ }}-{{ $ordinal }}.{{ $.Release.Namespace }}.svc:18880
{{- end -}}
{{- end }}

{{/* A Job cannot change, so each upgrade has its own, whose name ends with this. Helm's revision is constant where the chart is only rendered. */}}
{{- define "pessoa.revision" -}}
{{ list .Release.Revision .Chart.Version .Values | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* Kubernetes expands $(NAME) in arguments and variables. */}}
{{- define "pessoa.literal" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}

{{/* The Pod Security level "restricted". */}}
{{- define "pessoa.pod" -}}
# Service links would set variables that begin with PESSOA_, which a node reads as settings.
enableServiceLinks: false
{{- /* OpenShift assigns the ids, and refuses others. */}}
{{- $assignsIds := .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $context := dict }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- if not (or (kindIs "invalid" $value) (and $assignsIds (eq (toJson $value) "10001"))) }}{{ $_ := set $context $key $value }}{{ end }}
{{- end }}
securityContext: {{ toJson $context }}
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

{{/* The nodes' settings from the values, as a JSON dictionary of texts. */}}
{{- define "pessoa.settings" -}}
{{- $settings := dict }}
{{- range $key, $value := .Values.settings }}
{{- /* YAML reads on and off as booleans, and Helm prints large numbers with an exponent. */}}
{{- if kindIs "bool" $value }}{{ $value = ternary "on" "off" $value }}{{ end }}
{{- if not (kindIs "string" $value) }}{{ $value = int64 $value | toString }}{{ end }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- with .Values.bucket.url }}{{ $_ := set $settings "bucket" . }}{{ end }}
{{- toJson $settings }}
{{- end }}

{{/* The objects that some templates render, as a JSON list. Takes the root and the names of the files. */}}
{{- define "pessoa.rendered" -}}
{{- $root := first . }}
{{- $objects := list }}
{{- range $file := rest . }}
{{- range regexSplit "(?m)^---$" (include (printf "%s/%s" $root.Template.BasePath $file) $root) -1 }}
{{- $object := fromYaml . }}
{{- with $object.Error }}{{ fail (printf "%s: %s" $file .) }}{{ end }}
{{- if $object.kind }}{{ $objects = append $objects $object }}{{ end }}
{{- end }}
{{- end }}
{{- toJson $objects }}
{{- end }}

{{/* The objects that the values can add or change, without the texts of their files. The rollout removes what only earlier revisions have. */}}
{{- define "pessoa.objects" -}}
{{- $objects := list }}
{{- range $object := include "pessoa.rendered" (list . "nodes.yaml" "services.yaml" "servers.yaml" "workers.yaml" "logins.yaml" "apply.yaml" "pod-monitor.yaml") | fromJsonArray }}
{{- range $key, $_ := $object.data }}{{ $_ := set $object.data $key "" }}{{ end }}
{{- if $object.metadata.namespace }}{{ $objects = append $objects $object }}{{ end }}
{{- end }}
{{- toJson $objects }}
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
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "pessoa.metadata" (list .root .name (.annotations | default dict)) | nindent 2 }}
---
{{ include "pessoa.role" (merge (dict "account" .name) .) }}
{{- end }}

{{/* A Role of a service account. Takes the same dictionary, with account. */}}
{{- define "pessoa.role" -}}
{{- $metadata := include "pessoa.metadata" (list .root .name (.annotations | default dict)) -}}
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
subjects: [{kind: ServiceAccount, name: {{ quote .account }}, namespace: {{ quote .root.Release.Namespace }}}]
{{- end }}
