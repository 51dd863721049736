{{- /*
Kubernetes stops pods from the highest number down, even while a pod with a lower number is down.
A rollout or a scale-down could then take the majority away. A cluster that has no majority has
nothing to lose, and the upgrade may be its repair.
*/ -}}
{{- $name := include "binraft.name" . -}}
{{- $replicas := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 | int -}}
{{- $down := list -}}
{{- $downBelowReady := list -}}
{{- range until $replicas -}}
  {{- $pod := printf "%s-%d" $name . -}}
  {{- $isReady := false -}}
  {{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list -}}
    {{- if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end -}}
  {{- end -}}
  {{- if $isReady }}{{ $downBelowReady = $down }}{{ else }}{{ $down = append $down $pod }}{{ end -}}
{{- end -}}
{{- if and $downBelowReady (lt (mul 2 (len $down)) $replicas) (not .Values.upgradeWhileDegraded) -}}
  {{- fail (printf "These pods are not ready: %s. An upgrade could stop another pod, and with it the writes. Wait until they are ready, or add --set upgradeWhileDegraded=true." (join ", " $down)) -}}
{{- end -}}
