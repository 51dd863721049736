{{- $name := include "binraft.name" . -}}
{{- $labels := merge (include "binraft.labels" . | fromYaml) .Values.prometheus.labels -}}
{{- if .Values.prometheus.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "binraft.nodeLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      interval: 15s
      relabelings:
        # The rules and the dashboard expect one job for each cluster, whose name begins with "binraft".
        - { targetLabel: job, replacement: binraft/{{ .Release.Namespace }}/{{ $name }} }
        - { targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- if .Values.prometheus.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- .Files.Get "files/prometheus-alerts.yaml" | nindent 2 }}
{{- end }}
