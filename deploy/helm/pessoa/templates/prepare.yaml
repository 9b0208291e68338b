{{- /* Before Helm changes anything: refuses what cannot work, creates the secret, empties the nodes that are to go, and grows the volumes. */ -}}
{{- $nodes := include "pessoa.name" . }}
{{- $name := printf "%s-prepare" $nodes }}
{{- $secret := include "pessoa.secret" . }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade,pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $earlyHook := merge (dict "helm.sh/hook-weight" "-1") $hook }}
{{- $files := dict "stateful-set.json" (include "pessoa.rendered" (list . "nodes.yaml") | fromJsonArray | last | toJson) }}
{{- $items := list (dict "key" "stateful-set.json" "path" "stateful-set.json") }}
{{- range $worker := include "pessoa.workers" . | fromJsonArray }}
{{- range $file, $text := .files }}
{{- $key := printf "%s.%s" $worker.name $file }}
{{- $_ := set $files $key $text }}
{{- $items = append $items (dict "key" $key "path" (printf "%s/%s" $worker.name $file)) }}
{{- end }}
{{- end }}
{{- define "pessoa.prepareRules" -}}
{{- $name := include "pessoa.name" . -}}
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $name }}], verbs: [get, patch, delete]}
- {apiGroups: [apps], resources: [statefulsets], verbs: [list, create]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-state], verbs: [get, patch]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-rollback], verbs: [get, delete]}
- {apiGroups: [""], resources: [services], resourceNames: [{{ quote $name }}], verbs: [get]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [{{ quote $name }}], verbs: [get]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, patch]}
- {apiGroups: [""], resources: [pods], verbs: [list]}
- {apiGroups: [batch], resources: [jobs], verbs: [get, list, delete]}
{{- if not (or .Values.insecure .Values.secret) }}
- {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote $name }}], verbs: [get]}
- {apiGroups: [""], resources: [secrets], verbs: [create]}
{{- end }}
{{- end }}
{{- include "pessoa.account" (dict "root" . "name" $name "rules" (include "pessoa.prepareRules" .) "annotations" $earlyHook) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list . $name $earlyHook) | nindent 2 }}
data: {{ toJson $files }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "pessoa.metadata" (list . $name $hook (dict "helm.sh/hook-output-log-policy" "hook-failed")) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    {{- include "pessoa.jobPod" (list . $name $name) | nindent 4 }}
      containers:
        - name: prepare
          {{- include "pessoa.jobContainer" . | nindent 10 }}
          {{- include "pessoa.jobCommand" (list . `exec pessoa kubernetes prepare "$@"`) | nindent 10 }}
          args:
            {{- include "pessoa.stepArgs" . | nindent 12 }}
            - --stateful-set=/etc/pessoa-workers/stateful-set.json
            - --replicas={{ int .Values.replicas }}
            - --storage={{ .Values.storage.size }}
            {{- with .Values.storage.class }}
            - {{ include "pessoa.literal" (printf "--storage-class=%s" .) }}
            {{- end }}
            {{- range $key, $value := include "pessoa.settings" . | fromJson }}
            - {{ include "pessoa.literal" (printf "--setting=%s=%s" $key $value) }}
            {{- end }}
            {{- if .Values.allowLowerReplication }}
            - --lower-replicas
            {{- end }}
            {{- if not (or .Values.insecure .Values.secret) }}
            - --create-secret
            {{- end }}
          env:
            {{- include "pessoa.env" $secret | nindent 12 }}
          volumeMounts:
            {{- include "pessoa.mounts" $secret | nindent 12 }}
            - {name: files, mountPath: /etc/pessoa-workers, readOnly: true}
      volumes:
        {{- include "pessoa.volumes" "" | nindent 8 }}
        - {name: files, configMap: {name: {{ $name }}, items: {{ toJson $items }}}}
        {{- with $secret }}
        # It may come only after this hook, and a cluster that is new or still open answers without it.
        - {name: secret, secret: {secretName: {{ quote . }}, optional: true, defaultMode: 288, items: [{key: secret, path: secret}]}}
        {{- end }}
