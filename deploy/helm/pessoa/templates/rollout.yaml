{{- /*
After Helm has changed the objects: replaces the nodes, applies the file, and starts the Deployments.
This Job is no hook, because Helm runs those only after the Deployments are ready. A hook reports its result.
*/ -}}
{{- $name := printf "%s-rollout" .Release.Name }}
{{- $job := include "pessoa.rolloutJob" . }}
{{- define "pessoa.rolloutRules" -}}
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote .Release.Name }}], verbs: [get]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [{{ .Release.Name }}-state], verbs: [get, patch]}
- {apiGroups: [""], resources: [pods], verbs: [list, delete]}
- {apiGroups: [""], resources: [pods/eviction, events], verbs: [create]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list]}
- {apiGroups: [apps], resources: [deployments], verbs: [get, delete]}
- {apiGroups: [batch], resources: [jobs], verbs: [get]}
{{- end }}
{{- include "pessoa.account" (dict "root" . "name" $name "rules" (include "pessoa.rolloutRules" .)) }}
{{- if .Values.apply.file }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-apply" .Release.Name)) | nindent 2 }}
data: {{ merge (dict "apply.toml" .Values.apply.file) .Values.apply.files | toJson }}
---
# Only a rollback runs this revision's Job again. Its file is then outdated, and could prune newer topics.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-rollback" .Release.Name)) | nindent 2 }}
  annotations: {helm.sh/hook: pre-rollback}
data: { {{- $job }}: "yes"}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "pessoa.labels" (list . $name) | nindent 4 }}
spec:
  backoffLimit: 0
  # Each step can be repeated, so an evicted pod is no failure.
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  template:
    metadata:
      labels:
        {{- include "pessoa.labels" (list . $name) | nindent 8 }}
    spec:
      {{- include "pessoa.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 5
      initContainers:
        - name: nodes
          {{- include "pessoa.container" . | nindent 10 }}
          {{- include "pessoa.smallResources" . | nindent 10 }}
          args:
            - kubernetes
            - roll
            - {{ quote .Release.Name }}
            - --timeout={{ .Values.upgrade.timeout }}
            {{- if .Values.upgrade.allowPause }}
            - --allow-pause
            {{- end }}
          env:
            {{- include "pessoa.env" .Values.secret | nindent 12 }}
          volumeMounts:
            {{- include "pessoa.mounts" .Values.secret | nindent 12 }}
        {{- with .Values.apply }}
        {{- if .file }}
        - name: apply
          {{- include "pessoa.container" $ | nindent 10 }}
          {{- include "pessoa.smallResources" $ | nindent 10 }}
          command: [bash, -c, 'if [ -n "$IS_ROLLBACK" ]; then echo "a rollback applies no file"; else exec pessoa "$@"; fi', pessoa]
          args:
            - apply
            - /etc/pessoa-apply/apply.toml
            - --bootstrap={{ include "pessoa.bootstrap" $ }}
            {{- /* The cluster's DNS can give the address of a deleted Service for 30 s. */}}
            - --wait=1m
            {{- if .allowDestructive }}
            - --allow-destructive
            {{- end }}
            {{- if .prune }}
            - --prune
            {{- end }}
          env:
            {{- include "pessoa.env" $.Values.secret | nindent 12 }}
            - {name: IS_ROLLBACK, valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}-rollback, key: {{ $job }}, optional: true}}}
          {{- with .secret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          volumeMounts:
            {{- include "pessoa.mounts" $.Values.secret | nindent 12 }}
            - {name: apply, mountPath: /etc/pessoa-apply, readOnly: true}
        {{- end }}
        {{- end }}
      containers:
        - name: deployments
          {{- include "pessoa.container" . | nindent 10 }}
          {{- include "pessoa.smallResources" . | nindent 10 }}
          args:
            - kubernetes
            - start-deployments
            - {{ quote .Release.Name }}
            - --timeout={{ .Values.upgrade.timeout }}
            {{- range include "pessoa.deployments" . | fromJsonArray }}
            - --deployment={{ . }}
            {{- end }}
      volumes:
        {{- include "pessoa.volumes" .Values.secret | nindent 8 }}
        {{- if .Values.apply.file }}
        - {name: apply, configMap: {name: {{ .Release.Name }}-apply}}
        {{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-result" .Release.Name)) | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  template:
    metadata:
      labels:
        {{- include "pessoa.labels" (list . (printf "%s-result" .Release.Name)) | nindent 8 }}
    spec:
      {{- include "pessoa.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 5
      containers:
        - name: result
          {{- include "pessoa.container" . | nindent 10 }}
          {{- include "pessoa.smallResources" . | nindent 10 }}
          args: [kubernetes, wait, {{ $job }}]
