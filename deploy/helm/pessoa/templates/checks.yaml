{{- /* Values that do not fit together. values.schema.json checks each by itself. */ -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,28}[a-z0-9])?$" (include "pessoa.name" .)) }}
{{- fail (printf "the name %s becomes part of host names: give the release, or fullnameOverride, at most 30 small letters, digits and hyphens, beginning with a letter" (include "pessoa.name" .)) }}
{{- end }}
{{- if or .Values.connectors .Values.queries }}
{{- fail "pipelines has replaced connectors and queries: move connectors.NAME.config to pipelines.NAME.file, and write a query there as [query.NAME] with sql = \"INSERT ...\"; each goes on from its positions" }}
{{- end }}
{{- if and .Values.insecure .Values.secret }}
{{- fail "the value secret secures the cluster, and insecure leaves it open: remove insecure, or else secret" }}
{{- end }}
{{- range $label := list "name" "instance" "part-of" "component" }}
{{- if hasKey $.Values.podLabels (printf "app.kubernetes.io/%s" $label) }}
{{- fail (printf "the chart sets the label app.kubernetes.io/%s itself: remove it from podLabels" $label) }}
{{- end }}
{{- end }}
{{- with .Values.external }}
{{- if and .enabled (not .host) }}
{{- fail "external.enabled needs external.host, the name or address that clients dial" }}
{{- end }}
{{- if and .enabled (eq .type "LoadBalancer") (not (contains "{ordinal}" .host)) }}
{{- fail "each node has its own load balancer: put {ordinal} into external.host, as in pessoa-{ordinal}.example.com" }}
{{- end }}
{{- if and .enabled $.Values.insecure (not .insecure) }}
{{- fail "anyone who reaches the external ports of an open cluster can use it: remove insecure, or set external.insecure=true too" }}
{{- end }}
{{- end }}
{{- range $name := list "console" "registry" }}
{{- with index $.Values $name }}
{{- if and .enabled (not .insecure) (not (and (not $.Values.insecure) (or .tlsSecret (hasPrefix "https://" .publicUrl)))) }}
{{- fail (printf "the %[1]s needs logins and HTTPS: on a secured cluster, set %[1]s.tlsSecret or an https:// %[1]s.publicUrl; or set %[1]s.insecure=true" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- range $name := list "data" "new" "join" "rejoin" "host" "advertise" "listen" "peer-listen" "peer-advertise" "kafka-listen" "http-listen" "secret" "secret-file" "insecure" "bucket" }}
{{- if hasKey $.Values.settings $name }}
{{- fail (printf "the chart sets the nodes' %s itself: remove settings.%s" $name $name) }}
{{- end }}
{{- end }}
{{- if and .Values.bucket.secret (not .Values.bucket.url) }}
{{- fail "bucket.secret needs bucket.url" }}
{{- end }}
{{- if and (not .Values.apply.file) (or .Values.apply.files .Values.apply.secret .Values.apply.prune) }}
{{- fail "the values under apply need apply.file" }}
{{- end }}
