{{- if .Values.podMonitor.enabled }}
{{- $name := include "pessoa.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "pessoa.metadata" (list . $name) | nindent 2 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchExpressions:
      - {key: app.kubernetes.io/name, operator: In, values: {{ prepend (include "pessoa.deployments" . | fromJsonArray) $name | toJson }}}
  podMetricsEndpoints:
    # Nodes and pipelines have this port. The alert rules expect the nodes in the job "pessoa".
    - port: http
      relabelings:
        - {targetLabel: job, replacement: pessoa}
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          regex: pipeline
          targetLabel: job
          replacement: pessoa-connect
---
# A Role of its own, because Helm's user can grant only the rights that it has. After a failed upgrade, it stays with the PodMonitor.
{{- $rules := printf "- {apiGroups: [monitoring.coreos.com], resources: [podmonitors], resourceNames: [%q], verbs: [get, update, delete]}" $name }}
{{ include "pessoa.role" (dict "root" . "name" (printf "%s-monitor" $name) "account" (printf "%s-rollout" $name) "rules" $rules) }}
{{- end }}
