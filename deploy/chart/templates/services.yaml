{{- $name := include "binraft.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # No pod is ready before the pods have found each other.
  publishNotReadyAddresses: true
  selector: {{- include "binraft.nodeLabels" . | nindent 4 }}
  ports:
    - { name: binlog, port: 7103 }
    - { name: raft, port: 7104 }
    - { name: admin, port: 7105 }
{{- range $port, $service := dict "read-write" $name "read-only" (print $name "-read-only") }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $service }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" $ | nindent 4 }}
  annotations: {{- toYaml $.Values.service.annotations | nindent 4 }}
spec:
  type: {{ $.Values.service.type }}
  # Every node routes sessions to the right server, so a failover does not wait for Kubernetes.
  selector: {{- include "binraft.nodeLabels" $ | nindent 4 }}
  ports:
    - { name: mysql, port: {{ $.Values.service.port }}, targetPort: {{ $port }} }
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-stale-reads
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec:
  # No pod is ready without a leader, but the replicas can still answer.
  publishNotReadyAddresses: true
  selector: {{- include "binraft.nodeLabels" . | nindent 4 }}
  ports:
    - { name: mysql, port: {{ .Values.service.port }}, targetPort: read-only }
