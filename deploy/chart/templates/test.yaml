{{- $name := include "binraft.name" . -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
spec:
  {{- include "binraft.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      {{- include "binraft.container" . | nindent 6 }}
      resources: {{- include "binraft.clientResources" . | nindent 8 }}
      command:
        - sh
        - -ec
        # The read-write port answers only after a majority has confirmed the primary.
        - |
          export MYSQL_PWD="$(head -n 1 /etc/binraft/secrets/app.password)"
          check() {
            found=$(mysql --host="$1" --port={{ .Values.service.port }} --user=app --ssl-mode=REQUIRED --connect-timeout=30 \
              --skip-column-names --execute="SELECT IF(@@read_only, 'a replica', 'the primary')")
            echo "The Service $1 leads to $found."
            [ "$found" = "$2" ]
          }
          {{- with include "binraft.primaryService" . }}
          check {{ . }} 'the primary'
          {{- end }}
          check {{ $name }} 'the primary'
          check {{ $name }}-read-only 'a replica'
      volumeMounts: {{- include "binraft.volumeMounts" . | nindent 8 }}
  volumes: {{- include "binraft.volumes" . | nindent 4 }}
