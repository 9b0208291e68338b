{{- /*
After Helm has changed the objects: removes leftovers, replaces the nodes, applies the file, and starts the Deployments with their logins.
This Job is no hook, because Helm runs those only after the Deployments are ready. A hook reports its result.
*/ -}}
{{- $nodes := include "pessoa.name" . }}
{{- $name := printf "%s-rollout" $nodes }}
{{- $job := printf "%s-%s" $name (include "pessoa.revision" .) }}
{{- $secret := include "pessoa.secret" . }}
{{- $workers := include "pessoa.workers" . | fromJsonArray }}
{{- define "pessoa.rolloutRules" -}}
{{- $name := include "pessoa.name" . }}
{{- $names := list (printf "%s-state" $name) }}
{{- range include "pessoa.objects" . | fromJsonArray }}{{ $names = append $names .metadata.name }}{{ end -}}
- {apiGroups: [""], resources: [configmaps, services, serviceaccounts], resourceNames: {{ uniq $names | toJson }}, verbs: [get, update, patch]}
- {apiGroups: [apps], resources: [statefulsets, deployments], resourceNames: {{ prepend (include "pessoa.deployments" . | fromJsonArray) $name | toJson }}, verbs: [get, update, patch]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [{{ quote $name }}], verbs: [get, update]}
- {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-logins], verbs: [get, patch, delete]}
- {apiGroups: [""], resources: [pods], verbs: [list, delete]}
- {apiGroups: [""], resources: [pods/eviction, events], verbs: [create]}
- {apiGroups: [""], resources: [persistentvolumeclaims, events], verbs: [list]}
- {apiGroups: [batch], resources: [jobs], verbs: [get]}
# For the leftovers of a failed upgrade, whose names this one cannot know.
- {apiGroups: [""], resources: [configmaps, services], verbs: [get, delete]}
- {apiGroups: [apps], resources: [deployments], verbs: [get, delete]}
- {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], resourceNames: [{{ $name }}-monitor], verbs: [get, delete]}
{{- end }}
{{- include "pessoa.account" (dict "root" . "name" $name "rules" (include "pessoa.rolloutRules" .)) }}
---
# Only a rollback runs this revision's Job again. Its file is then outdated, and could prune newer topics.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list . (printf "%s-rollback" $nodes) (dict "helm.sh/hook" "pre-rollback" "helm.sh/hook-weight" "-1")) | nindent 2 }}
data: { {{- $job }}: "yes"}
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
    {{- include "pessoa.jobPod" (list . $name $name) | nindent 4 }}
      containers:
        - name: rollout
          {{- include "pessoa.jobContainer" . | nindent 10 }}
          {{- include "pessoa.jobCommand" (list . (.Files.Get "files/roll-out.sh")) | nindent 10 }}
          args:
            {{- include "pessoa.stepArgs" . | nindent 12 }}
            - --timeout={{ .Values.upgrade.timeout }}
          env:
            {{- include "pessoa.env" $secret | nindent 12 }}
            - {name: ROLL_FLAGS, value: "{{ if .Values.upgrade.allowPause }}--allow-pause{{ end }}"}
            {{- /* The cluster's DNS can give the address of a deleted Service for 30 s. */}}
            {{- $flags := printf "--bootstrap=%s --wait=1m" (include "pessoa.bootstrap" .) }}
            {{- with .Values.apply }}
            - {name: APPLY_FLAGS, value: "{{ if .file }}{{ $flags }}{{ if .allowDestructive }} --allow-destructive{{ end }}{{ if .prune }} --prune{{ end }}{{ end }}"}
            {{- end }}
          {{- with .Values.apply.secret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          volumeMounts:
            {{- include "pessoa.mounts" $secret | nindent 12 }}
            {{- if .Values.apply.file }}
            - {name: apply, mountPath: /etc/pessoa-apply, readOnly: true}
            {{- end }}
            {{- range $workers }}
            - {name: {{ .name }}, mountPath: /etc/pessoa-workers/{{ .name }}, readOnly: true}
            {{- end }}
      volumes:
        {{- include "pessoa.volumes" $secret | nindent 8 }}
        {{- if .Values.apply.file }}
        - {name: apply, configMap: {name: {{ $nodes }}-apply}}
        {{- end }}
        {{- range $workers }}
        - {name: {{ .name }}, configMap: {name: {{ .name }}}}
        {{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $nodes }}-result-{{ include "pessoa.revision" . }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "pessoa.labels" (list . (printf "%s-result" $nodes)) | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  template:
    {{- include "pessoa.jobPod" (list . (printf "%s-result" $nodes) $name) | nindent 4 }}
      containers:
        - name: result
          {{- include "pessoa.jobContainer" . | nindent 10 }}
          args: [kubernetes, wait, {{ $job }}]
