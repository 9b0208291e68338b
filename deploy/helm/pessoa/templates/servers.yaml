{{- /* The console and the schema registry. They act with the logins of their callers, so their own has only the certificate authority. */ -}}
{{- range $kind, $port := dict "console" 18883 "registry" 8081 }}
{{- $server := index $.Values $kind }}
{{- if $server.enabled }}
{{- $name := printf "%s-%s" (include "pessoa.name" $) $kind }}
{{- $host := printf "%s.%s" $name $.Release.Namespace }}
{{- $scheme := ternary "HTTPS" "HTTP" (not (empty $server.tlsSecret)) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pessoa.metadata" (list $ $name) | nindent 2 }}
spec:
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports: [{name: {{ lower $scheme }}, port: {{ $port }}}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pessoa.metadata" (list $ $name) | nindent 2 }}
spec:
  replicas: 1
  progressDeadlineSeconds: 3600
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  template:
    metadata:
      {{- include "pessoa.podMetadata" (list $ $name dict dict) | nindent 6 }}
    spec:
      {{- include "pessoa.pod" $ | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: {{ $kind }}
          {{- include "pessoa.container" $ | nindent 10 }}
          {{- include "pessoa.clientResources" $server | nindent 10 }}
          args:
            - {{ $kind }}
            - --listen=[::]:{{ $port }}
            - --allowed-hosts=localhost,127.0.0.1,{{ $name }},{{ $host }},{{ $host }}.svc,{{ $host }}.svc.{{ $.Values.clusterDomain }}
            {{- with $server.publicUrl }}
            - {{ include "pessoa.literal" (printf "--public-url=%s" .) }}
            {{- end }}
            {{- if $server.tlsSecret }}
            - --tls-cert=/etc/pessoa-tls/tls.crt
            - --tls-key=/etc/pessoa-tls/tls.key
            {{- end }}
            {{- if $server.insecure }}
            - --insecure
            {{- end }}
            {{- range $server.args }}
            - {{ include "pessoa.literal" . }}
            {{- end }}
          env:
            {{- include "pessoa.clientEnv" (list $ $name $server) | nindent 12 }}
          ports: [{name: web, containerPort: {{ $port }}}]
          readinessProbe:
            httpGet: {path: /readyz, port: web, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            {{- include "pessoa.clientMounts" (list $ $name $server) | nindent 12 }}
            {{- if $server.tlsSecret }}
            - {name: tls, mountPath: /etc/pessoa-tls, readOnly: true}
            {{- end }}
      volumes:
        {{- include "pessoa.clientVolumes" (list $ $name $server) | nindent 8 }}
        {{- with $server.tlsSecret }}
        - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 288}}
        {{- end }}
{{- end }}
{{- end }}
