{{- $name := include "binraft.name" . -}}
{{- if not (or .Values.existingSecret (lookup "v1" "Secret" .Release.Namespace $name)) -}}
{{- if include "binraft.existingId" . -}}
{{- fail (printf "The cluster %s exists, but its Secret %s does not. Restore that Secret, or set existingSecret." $name $name) -}}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
  annotations:
{{- if include "binraft.isOffline" . }}
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
immutable: true
{{- else }}
    # As a hook, the Secret is left alone by upgrades, rollbacks and `helm uninstall`.
    helm.sh/hook: pre-install,pre-upgrade
{{- end }}
data:
  {{- range list "cluster.secret" "app.password" "administrator.password" "binlog.password" }}
  {{ . }}: {{ randAlphaNum 32 | b64enc }}
  {{- end }}
{{- end }}
