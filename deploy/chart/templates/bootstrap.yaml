{{- $name := include "binraft.name" . -}}
{{- $id := include "binraft.clusterId" . -}}
{{- $bootstraps := include "binraft.bootstraps" . -}}
{{- with .Values.restore.from -}}
{{- if eq (trimSuffix "/" .) (trimSuffix "/" $.Values.backup.target) -}}
{{- fail "backup.target equals restore.from, which belongs to the old cluster. Give the new cluster a new target." -}}
{{- end -}}
{{- if and $.Release.IsInstall (not $bootstraps) -}}
{{- fail (printf "restore.from needs a new cluster, but clusterId is set or volume claims of %s exist. Install under another name and without clusterId, or remove restore.from." $name) -}}
{{- end -}}
{{- end -}}
{{- if $bootstraps -}}
{{- $rollbackMarker := printf "%s-rolled-back-%s" $name (sha256sum $id | trunc 8) -}}
# Empty nodes wait for this Job, so they never start an empty cluster after losing their volumes.
# It is not a post-install hook, because `helm install --wait` runs those when the pods are ready.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bootstrap-{{ .Release.Revision }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{- include "binraft.labels" . | nindent 8 }}
    spec:
      {{- include "binraft.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: bootstrap
          {{- include "binraft.container" . | nindent 10 }}
          resources: {{- include "binraft.clientResources" . | nindent 12 }}
          envFrom:
            - configMapRef: { name: {{ $rollbackMarker }}, optional: true }
          command:
            - sh
            - -c
            - |
              [ -n "$ROLLED_BACK" ] || exec binraft bootstrap "$@"
              echo 'The release was rolled back, so the cluster is not bootstrapped again.'
            - bootstrap
          args:
            - --config=/etc/binraft/config/node.yaml
            {{- with .Values.restore.from }}
            - {{ print "--from=" . | quote }}
            {{- end }}
            {{- if .Values.restore.keySecret }}
            - --key-file=/etc/binraft/restore/backup.key
            {{- end }}
            {{- with .Values.restore.toTime }}
            - {{ print "--to-time=" . | quote }}
            {{- end }}
          volumeMounts: {{- include "binraft.volumeMounts" . | nindent 12 }}
      volumes: {{- include "binraft.volumes" . | nindent 8 }}
---
# A rollback to this revision creates the Job again. This marker makes it do nothing.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $rollbackMarker }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
data:
  ROLLED_BACK: "yes"
{{- end }}
