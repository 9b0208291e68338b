{{- $name := include "pessoa.name" . }}
{{- $secret := include "pessoa.secret" . }}
{{- $kept := include "pessoa.keptIfAdopted" . | fromJson }}
{{- $namespace := .Release.Namespace }}
{{- $domain := include "pessoa.domain" . }}
{{- $settings := include "pessoa.settings" . | fromJson }}
{{- $findsZone := and (eq .Values.spread "zones") (not $settings.rack) }}
{{- $tlsNames := list }}
{{- range $host := list $name (printf "%s-bootstrap" $name) "$(POD_NAME)" }}
{{- $tlsNames = concat $tlsNames (list $host (printf "%s.%s" $host $namespace) (printf "%s.%s.svc" $host $namespace) (printf "%s.%s.svc.%s" $host $namespace $.Values.clusterDomain)) }}
{{- end }}
{{- $tlsNames = concat $tlsNames (list (printf "$(POD_NAME).%s" $domain)) (compact (list (get $settings "tls-names"))) }}
{{- $_ := unset $settings "tls-names" }}
{{- if and .Values.podMonitor.enabled $secret (not (hasKey $settings "metrics-open")) }}
{{- $_ := set $settings "metrics-open" "on" }}
{{- end }}
{{- if .Values.insecure }}
{{- $_ := set $settings "insecure" "true" }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "pessoa.metadata" (list . $name $kept .Values.serviceAccountAnnotations) | nindent 2 }}
automountServiceAccountToken: false
{{- if $findsZone }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pessoa-zones.{{ $name }}.{{ $namespace }}
  labels:
    {{- include "pessoa.labels" (list . $name) | nindent 4 }}
  {{- with $kept }}
  annotations: {{ toJson . }}
  {{- end }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pessoa-zones.{{ $name }}.{{ $namespace }}
  labels:
    {{- include "pessoa.labels" (list . $name) | nindent 4 }}
  {{- with $kept }}
  annotations: {{ toJson . }}
  {{- end }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pessoa-zones.{{ $name }}.{{ $namespace }}}
subjects: [{kind: ServiceAccount, name: {{ quote $name }}, namespace: {{ quote $namespace }}}]
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "pessoa.metadata" (list . $name $kept) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ quote $name }}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "pessoa.metadata" (list . $name $kept (dict "pessoa/chart" .Chart.Name)) | nindent 2 }}
spec:
  serviceName: {{ quote $name }}
  replicas: {{ int .Values.replicas }}
  # No node is ready before the first three run.
  podManagementPolicy: Parallel
  # Kubernetes' own update can stop a second node while one is down. The Job in rollout.yaml replaces the pods.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: {{ quote $name }}}
  template:
    metadata:
      {{- include "pessoa.podMetadata" (list . $name dict (dict "kubectl.kubernetes.io/default-container" "pessoa")) | nindent 6 }}
    spec:
      {{- include "pessoa.pod" . | nindent 6 }}
      serviceAccountName: {{ quote $name }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 300
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }} {{ toJson . }}
        {{- else }}
        {{- range $key := list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ quote $name }}}
        {{- end }}
        {{- end }}
      affinity:
        {{- with .Values.affinity }} {{ toJson . }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: {{ quote $name }}}
        {{- end }}
      {{- if $findsZone }}
      initContainers:
        - name: rack
          {{- include "pessoa.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          command: [bash, -c, 'pessoa kubernetes rack "$MACHINE" > /tmp/rack']
          env:
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      {{- end }}
      containers:
        - name: pessoa
          {{- include "pessoa.container" . | nindent 10 }}
          command:
            - bash
            - -c
            - |
              {{- .Files.Get "files/start-node.sh" | replace "$" "$$" | trim | nindent 14 }}
          env:
            {{- include "pessoa.env" $secret | nindent 12 }}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE_COUNT, valueFrom: {configMapKeyRef: {name: {{ $name }}-state, key: replicas}}}
            - {name: DOMAIN, value: {{ $domain }}}
            - {name: DNS_CACHE_SECONDS, value: {{ int .Values.dnsCacheSeconds | quote }}}
            # Below the root of the volume, which may have files of its own.
            - {name: PESSOA_DATA, value: /var/lib/pessoa/data}
            # Both IPv4 and IPv6.
            - {name: PESSOA_HOST, value: "::"}
            # Clients get the node's own Service, whose address no DNS cache can outdate.
            - {name: PESSOA_ADVERTISE, value: "$(POD_NAME).{{ $namespace }}.svc"}
            - {name: PESSOA_PEER_ADVERTISE, value: "$(POD_NAME).{{ $domain }}"}
            - {name: PESSOA_TLS_NAMES, value: {{ join "," $tlsNames | quote }}}
            {{- if not (or $findsZone $settings.rack) }}
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- if .Values.external.enabled }}
            - {name: EXTERNAL_HOST, value: {{ quote .Values.external.host }}}
            {{- if eq .Values.external.type "NodePort" }}
            - {name: FIRST_NODE_PORT, value: {{ int .Values.external.firstNodePort | quote }}}
            {{- end }}
            {{- end }}
            {{- with .Values.bucket.secret }}
            - {name: AWS_ACCESS_KEY_ID, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: access-key-id}}}
            - {name: AWS_SECRET_ACCESS_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret-access-key}}}
            {{- end }}
            {{- range $key, $value := $settings }}
            - {name: PESSOA_{{ upper $key | replace "-" "_" | replace "." "_" }}, value: {{ include "pessoa.literal" $value }}}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: rpc, containerPort: 18880}
            - {name: peer, containerPort: 18881}
            - {name: http, containerPort: 18882}
            - {name: kafka, containerPort: 9092}
          # HTTP answers only after recovery, and after a majority of the voters is up. A restart helps with neither.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The disruption budget allows the next eviction only when the replicas of this node are in sync.
          readinessProbe:
            httpGet: {path: "/readyz?in-sync", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "pessoa.mounts" $secret | nindent 12 }}
            - {name: data, mountPath: /var/lib/pessoa}
      volumes:
        {{- include "pessoa.volumes" $secret | nindent 8 }}
        {{- if $findsZone }}
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
