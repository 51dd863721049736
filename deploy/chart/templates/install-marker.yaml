{{- /*
Volume claims do not show whether their cluster was ever bootstrapped. The first hook creates a marker
that outlives `helm uninstall`. The second one replaces it after a success, and is then deleted.
*/ -}}
{{- if not (or .Values.clusterId (include "binraft.isOffline" .)) -}}
{{- $hooks := dict "post-install,post-upgrade" "before-hook-creation,hook-succeeded" -}}
{{- if include "binraft.bootstraps" . }}{{ $_ := set $hooks "pre-install" "before-hook-creation" }}{{ end -}}
{{- range $hook, $policy := $hooks }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "binraft.installMarker" $ }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: {{ $policy }}
{{- end }}
{{- end }}
