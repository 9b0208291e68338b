{{- /* Before Helm changes anything: refuses what cannot work, empties the nodes that are to go, and grows the volumes. */ -}}
{{- $name := printf "%s-prepare" .Release.Name }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade,pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- define "pessoa.prepareRules" -}}
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote .Release.Name }}], verbs: [get, delete]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [{{ .Release.Name }}-state], verbs: [get, patch]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [{{ .Release.Name }}-rollback], verbs: [get, delete]}
- {apiGroups: [""], resources: [services], resourceNames: [{{ quote .Release.Name }}], verbs: [get]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [{{ quote .Release.Name }}], verbs: [get]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, patch]}
- {apiGroups: [batch], resources: [jobs], verbs: [list, delete]}
{{- end }}
{{- include "pessoa.account" (dict "root" . "name" $name "rules" (include "pessoa.prepareRules" .) "annotations" (merge (dict "helm.sh/hook-weight" "-1") $hook)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "pessoa.metadata" (list . $name) | nindent 2 }}
  annotations: {{ merge (dict "helm.sh/hook-output-log-policy" "hook-failed") $hook | toJson }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "pessoa.labels" (list . $name) | nindent 8 }}
    spec:
      {{- include "pessoa.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      containers:
        - name: prepare
          {{- include "pessoa.container" . | nindent 10 }}
          {{- include "pessoa.smallResources" . | nindent 10 }}
          args:
            - kubernetes
            - prepare
            - {{ quote .Release.Name }}
            - --replicas={{ int .Values.replicas }}
            - --storage={{ .Values.storage.size }}
            {{- with .Values.storage.class }}
            - {{ include "pessoa.literal" (printf "--storage-class=%s" .) }}
            {{- end }}
            {{- range $key, $_ := .Values.settings }}
            - {{ include "pessoa.literal" (printf "--setting=%s" $key) }}
            {{- end }}
            {{- if .Values.bucket.url }}
            - --setting=bucket
            {{- end }}
            {{- if .Values.allowLowerReplication }}
            - --lower-replicas
            {{- end }}
          env:
            {{- include "pessoa.env" .Values.secret | nindent 12 }}
          volumeMounts:
            {{- include "pessoa.mounts" .Values.secret | nindent 12 }}
      volumes:
        {{- include "pessoa.volumes" .Values.secret | nindent 8 }}
