{{- define "binraft.name" -}}
{{- $name := .Values.fullnameOverride | default .Release.Name -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,29}$" $name) -}}
{{- fail (printf "The name %q must begin with a letter, and have at most 30 letters, digits and dashes. Choose another release name, or set fullnameOverride." $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "binraft.secretName" -}}
{{- .Values.existingSecret | default (include "binraft.name" .) -}}
{{- end }}

{{/* Empty if it is turned off. `--reuse-values` from version 0.5.0 lacks the default. */}}
{{- define "binraft.primaryService" -}}
{{- if .Values.primaryService | default dict | dig "enabled" true }}{{ include "binraft.name" . }}-primary{{ end -}}
{{- end }}

{{- define "binraft.labels" -}}
app.kubernetes.io/name: binraft
app.kubernetes.io/instance: {{ include "binraft.name" . | quote }}
{{- end }}

{{/* Selects the nodes, but not the pods of the bootstrap or of the test. */}}
{{- define "binraft.nodeLabels" -}}
{{ include "binraft.labels" . }}
app.kubernetes.io/component: node
{{- end }}
