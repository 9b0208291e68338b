{{- /* A Deployment of `pessoa run` for each pipeline. */ -}}
{{- range $worker := include "pessoa.workers" . | fromJsonArray }}
{{- $name := $worker.name }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pessoa.metadata" (list $ $name) | nindent 2 }}
data: {{ toJson $worker.files }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pessoa.metadata" (list $ $name) | nindent 2 }}
spec:
  replicas: {{ hasKey $worker "replicas" | ternary $worker.replicas 1 | int }}
  # Workers of one application must have the same statement or settings.
  strategy: {type: Recreate}
  # A part that fails at its start makes the pod unready within this time.
  minReadySeconds: 10
  progressDeadlineSeconds: 3600
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      {{- include "pessoa.podMetadata" (list $ $name (dict "app.kubernetes.io/component" "pipeline") (dict "checksum/file" (toJson $worker.files | sha256sum))) | nindent 6 }}
    spec:
      {{- include "pessoa.pod" $ | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: pipeline
          {{- include "pessoa.container" $ | nindent 10 }}
          {{- include "pessoa.clientResources" $worker | nindent 10 }}
          args:
            - run
            - /etc/pessoa-worker/pipeline.toml
            - --state-dir=/tmp/state
            - --http-listen=[::]:18882
            {{- if $worker.loginSecret }}
            - --client-settings=/etc/pessoa-login/settings
            {{- end }}
            {{- range $worker.args }}
            - {{ include "pessoa.literal" . }}
            {{- end }}
          env:
            {{- include "pessoa.clientEnv" (list $ $name $worker) | nindent 12 }}
          {{- with $worker.envSecret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          ports: [{name: http, containerPort: 18882}]
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            {{- include "pessoa.clientMounts" (list $ $name $worker) | nindent 12 }}
            - {name: file, mountPath: /etc/pessoa-worker, readOnly: true}
      volumes:
        {{- include "pessoa.clientVolumes" (list $ $name $worker) | nindent 8 }}
        - {name: file, configMap: {name: {{ $name }}}}
{{- end }}
