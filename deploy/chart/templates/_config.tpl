{{/* node.yaml without the identity and the members. A change of this text restarts the pods. */}}
{{- define "binraft.settings" -}}
{{- $own := include "binraft.ownSettings" . | fromYaml -}}
{{- $given := deepCopy (.Values.config | default dict) -}}
{{- $names := concat $own.certificateNames ($given.certificateNames | default list) -}}
{{- $reserved := dict "clusterId" 1 "members" 1 "node" 1 "newcomer" 1 "witnesses" 1 "backup" 1 -}}
{{- include "binraft.refuseOverlap" (list "config" (omit $given "certificateNames") (merge $reserved $own)) -}}
{{- /* MySQL takes the last spelling of an option, so that of values.yaml gives way to the user's. */ -}}
{{- $options := $given.mysql | default dict | dig "options" dict | default dict -}}
{{- range keys (omit $options "temptable_max_ram") -}}
{{- if regexMatch "(?i)^(loose.)?temptable.max.ram$" . }}{{ $_ := unset $options "temptable_max_ram" }}{{ end -}}
{{- end -}}
{{- $defaults := dict "admin" (dict "openReads" "loopback") -}}
{{- if include "binraft.hasStatistics" . }}{{ $_ := set $defaults "mysql" (dict "statistics" true) }}{{ end -}}
{{- mergeOverwrite $defaults $given $own (dict "certificateNames" $names) | toYaml -}}
{{- end }}

{{/*
Not empty for a new cluster whose pods may use 3 GiB. A running cluster keeps its setting. Without
access to Kubernetes, a cluster with a given identity may be running too.
*/}}
{{- define "binraft.hasStatistics" -}}
{{- $running := lookup "v1" "ConfigMap" .Release.Namespace (include "binraft.name" .) -}}
{{- $limit := .Values.resources | default dict | dig "limits" "memory" "3Gi" | toString -}}
{{- $mebibytes := mulf (regexFind "^[0-9.]+" $limit) (get (dict "G" 1024 "M" 1) (regexFind "[GM]" $limit) | default 0) -}}
{{- $mayExist := or .Release.IsUpgrade (and .Values.clusterId (include "binraft.isOffline" .)) -}}
{{- if $running -}}
{{- if dig "data" "node.yaml" "" $running | fromYaml | dig "mysql" "statistics" false }}yes{{ end -}}
{{- else if and (not $mayExist) (ge $mebibytes 3072.0) }}yes{{ end -}}
{{- end }}

{{/* Takes a path and two maps, and fails if both maps set the same field. */}}
{{- define "binraft.refuseOverlap" -}}
{{- $own := index . 2 -}}
{{- range $key, $value := index . 1 -}}
{{- $path := printf "%s.%s" (first $) $key -}}
{{- if and (kindIs "map" $value) (kindIs "map" (get $own $key)) -}}
{{- include "binraft.refuseOverlap" (list $path $value (get $own $key)) -}}
{{- else if hasKey $own $key -}}
{{- fail (printf "%s is managed by the chart. Remove it from your values." $path) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "binraft.ownSettings" -}}
{{- $name := include "binraft.name" . -}}
membership: declared
dataDirectory: /var/lib/binraft/data
listen: { host: 0.0.0.0, readWritePort: 7101, readOnlyPort: 7102, binlogPort: 7103 }
mysql: { mysqld: /usr/sbin/mysqld, port: 7106, adminPort: 7107, logToStdout: true }
drain:
  successorWaitMs: {{ sub .Values.terminationGracePeriodSeconds 120 | mul 1000 }}
accounts:
  clusterSecretFile: /etc/binraft/secrets/cluster.secret
  {{- range list "app" "administrator" "binlog" }}
  {{ . }}: { user: {{ . }}, passwordFile: /etc/binraft/secrets/{{ . }}.password }
  {{- end }}
certificateNames:
  {{- range list $name (print $name "-primary") (print $name "-read-only") (print $name "-stale-reads") }}
  - {{ quote . }}
  - {{ . }}.{{ $.Release.Namespace }}
  - {{ . }}.{{ $.Release.Namespace }}.svc
  - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
  {{- end }}
{{- if .Values.tls.existingSecret }}
tls: { certificateFile: /etc/binraft/tls/tls.crt, keyFile: /etc/binraft/tls/tls.key }
{{- end }}
{{- if .Values.backup.target }}
backup:
  target: {{ quote .Values.backup.target }}
  {{- if .Values.backup.keySecret }}
  keyFile: /etc/binraft/backup/backup.key
  {{- end }}
  {{- with .Values.backup.keepDays }}
  keepDays: {{ . }}
  {{- end }}
  {{- if .Values.backup.prove }}
  proveIn: /var/lib/binraft/proof
  {{- end }}
{{- end }}
{{- end }}
