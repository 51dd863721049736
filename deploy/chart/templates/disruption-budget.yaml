apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "binraft.name" . | quote }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "binraft.nodeLabels" . | nindent 6 }}
