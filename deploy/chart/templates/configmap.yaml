{{- $name := include "binraft.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
{{- if and (not .Values.clusterId) (include "binraft.isOffline" .) }}
immutable: true
{{- end }}
data:
  node.yaml: |
    clusterId: {{ include "binraft.clusterId" . | quote }}
    members:
    {{- range until (int .Values.replicas) }}
    - id: {{ $name }}-{{ . }}
      host: {{ $name }}-{{ . }}.{{ $name }}-peers.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
      raftPort: 7104
      adminPort: 7105
      forwardReadWritePort: 7108
      forwardReadOnlyPort: 7109
    {{- end }}
    {{- include "binraft.settings" . | nindent 4 }}
