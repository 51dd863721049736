{{/* The fields that all pods of the chart share. */}}
{{- define "binraft.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field, $value := pick .Values "imagePullSecrets" "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ dict $field $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "binraft.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
{{- end }}

{{/* For the bootstrap and the test, which run no MySQL. */}}
{{- define "binraft.clientResources" -}}
requests: { cpu: 10m, memory: 128Mi }
limits: { memory: 512Mi }
{{- end }}

{{/* The Secrets, by their directories in /etc/binraft. */}}
{{- define "binraft.mountedSecrets" -}}
secrets: {{ include "binraft.secretName" . | quote }}
{{- range $directory, $secret := dict "tls" .Values.tls.existingSecret "backup" .Values.backup.keySecret "restore" .Values.restore.keySecret }}
{{- if $secret }}
{{ $directory }}: {{ quote $secret }}
{{- end }}
{{- end }}
{{- end }}

{{- define "binraft.volumes" -}}
- { name: config, configMap: { name: {{ include "binraft.name" . | quote }} } }
{{- range $directory, $secret := include "binraft.mountedSecrets" . | fromYaml }}
- { name: {{ $directory }}, secret: { secretName: {{ quote $secret }}, defaultMode: 0440 } }
{{- end }}
{{- end }}

{{/* Whole directories are mounted, because the kubelet does not update a subPath. */}}
{{- define "binraft.volumeMounts" -}}
- { name: config, mountPath: /etc/binraft/config }
{{- range $directory, $_ := include "binraft.mountedSecrets" . | fromYaml }}
- { name: {{ $directory }}, mountPath: /etc/binraft/{{ $directory }} }
{{- end }}
{{- end }}
