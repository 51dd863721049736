{{/*
The identity of the cluster that already has this name, if there is one. It is an annotation of the
volume claims, so it outlives `helm uninstall` exactly as the data does.
*/}}
{{- define "binraft.existingId" -}}
{{- $name := include "binraft.name" . -}}
{{- $claims := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "volumeClaimTemplates" list -}}
{{- range until 7 -}}
{{- $claims = append $claims (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .)) -}}
{{- end -}}
{{- $id := "" -}}
{{- range $claims -}}
{{- $id = $id | default (dig "metadata" "annotations" "binraft/cluster-id" "" .) -}}
{{- end -}}
{{- $id -}}
{{- end }}

{{/* The result is kept in .Release, so that all templates get the same generated identity. */}}
{{- define "binraft.clusterId" -}}
{{- $key := printf "binraft/%s" (include "binraft.name" .) -}}
{{- if not (hasKey .Release $key) -}}
{{- $existing := include "binraft.existingId" . -}}
{{- $id := coalesce .Values.clusterId $existing uuidv4 -}}
{{- if and $existing (ne $id $existing) -}}
{{- fail (printf "clusterId is %s, but the volumes belong to the cluster %s. Install a new cluster under another name." $id $existing) -}}
{{- end -}}
{{- $_ := set .Release $key $id -}}
{{- end -}}
{{- get .Release $key -}}
{{- end }}

{{/*
Not empty if the chart bootstraps the cluster. It does so only for an identity that it has just
generated, and in an upgrade or a new installation that corrects a failed first installation.
*/}}
{{- define "binraft.bootstraps" -}}
{{- if .Release.IsInstall -}}
{{- $hasFailed := lookup "v1" "ConfigMap" .Release.Namespace (include "binraft.installMarker" .) -}}
{{- if and (not .Values.clusterId) (or $hasFailed (not (include "binraft.existingId" .))) }}yes{{ end -}}
{{- else -}}
{{- $previous := printf "%s-bootstrap-%d" (include "binraft.name" .) (sub .Release.Revision 1) -}}
{{- with lookup "batch/v1" "Job" .Release.Namespace $previous -}}
{{- if not (or .status.succeeded $.Values.clusterId) }}yes{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The ConfigMap that exists from the first installation until Helm reports a success. */}}
{{- define "binraft.installMarker" -}}
{{- printf "%s-installing-%s" (include "binraft.name" .) (include "binraft.clusterId" . | sha256sum | trunc 8) -}}
{{- end }}

{{/*
Not empty under `helm template` and Argo CD, which generate another identity and other passwords
each time. The objects that hold them are then immutable, so Kubernetes refuses a second rendering.
With access to Kubernetes, even an empty list has fields.
*/}}
{{- define "binraft.isOffline" -}}
{{- if not (lookup "v1" "Secret" .Release.Namespace "") }}yes{{ end -}}
{{- end }}
