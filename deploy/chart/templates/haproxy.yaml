{{- $name := include "binraft.name" . -}}
{{- /*
A Service only rewrites addresses, so it cannot end a connection to a host that has died. A load
balancer in a pod of its own would be one more such host. So this one runs in the application's pod.
HAProxy ignores `tcp-ut` in `default-server`, and for a name without `ipv4@`.
*/ -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-haproxy
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
data:
  haproxy.cfg: |
    global
      maxconn 2000

    resolvers pods
      parse-resolv-conf

    defaults
      mode tcp
      timeout connect 3s
      timeout client 8h
      timeout server 8h
      option srvtcpka
      srvtcpka-idle 5s
      srvtcpka-intvl 1s
      retries 3
      option redispatch 1
      option httpchk GET /ready
      default-server check port 7105 inter 1s fall 3 rise 1 resolvers pods init-addr none
    {{- range $section, $ports := dict "read-write" (list 3306 7101) "read-only" (list 3307 7102) }}

    listen {{ $section }}
      bind 127.0.0.1:{{ first $ports }}
      {{- range until (int $.Values.replicas) }}
      server {{ $name }}-{{ . }} ipv4@{{ $name }}-{{ . }}.{{ $name }}-peers.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:{{ last $ports }} tcp-ut 20s
      {{- end }}
    {{- end }}
