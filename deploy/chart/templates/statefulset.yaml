{{- $name := include "binraft.name" . -}}
{{- $primary := include "binraft.primaryService" . -}}
{{- $labels := include "binraft.nodeLabels" . | fromYaml -}}
{{- $selector := dict "matchLabels" $labels | toJson -}}
{{- $checksum := dict "binraft/settings-checksum" (include "binraft.settings" . | sha256sum) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # The first pod cannot become ready without a majority.
  podManagementPolicy: Parallel
  selector: {{ $selector }}
  template:
    metadata:
      labels: {{- merge $labels .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- merge $checksum .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "binraft.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      # The pause container becomes process 1, and reaps orphaned processes.
      shareProcessNamespace: true
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: {{ $selector }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" .Values.spread.requireZones }}
          labelSelector: {{ $selector }}
      affinity:
        nodeAffinity: {{- toYaml .Values.nodeAffinity | nindent 10 }}
        {{- if .Values.spread.requireHosts }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {{ $selector }}
        {{- end }}
      containers:
        - name: binraft
          {{- include "binraft.container" . | nindent 10 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          env:
            - { name: BINRAFT_CONFIG, value: /etc/binraft/config/node.yaml }
            - { name: BINRAFT_NODE, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # This is empty unless Kubernetes copies the host's zone to the pod.
            - name: BINRAFT_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- if $primary }}
            - { name: BINRAFT_PRIMARY_SERVICE, value: {{ $primary }} }
            {{- end }}
            {{- if .Values.tls.existingSecret }}
            - { name: BINRAFT_CA_FILE, value: /etc/binraft/tls/ca.crt }
            {{- end }}
            {{- with .Values.s3.region }}
            - { name: AWS_REGION, value: {{ quote . }} }
            {{- end }}
            {{- with .Values.s3.endpoint }}
            - { name: AWS_ENDPOINT_URL_S3, value: {{ quote . }} }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.s3.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: read-write, containerPort: 7101 }
            - { name: read-only, containerPort: 7102 }
            - { name: admin, containerPort: 7105 }
          # There is no liveness probe. It would restart all nodes at once if the kubelets could not
          # reach them, and it ignores the disruption budget.
          # Rollouts and evictions wait for this probe. The threshold outlasts an election.
          readinessProbe:
            httpGet: { path: "/ready?caughtUp=true&voter=true", port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 4
          volumeMounts:
            - { name: data, mountPath: /var/lib/binraft }
            - { name: tmp, mountPath: /tmp }
            {{- include "binraft.volumeMounts" . | nindent 12 }}
            {{- if $primary }}
            - { name: binraft-kubernetes, mountPath: /etc/binraft/kubernetes }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- include "binraft.volumes" . | nindent 8 }}
        {{- if $primary }}
        # A database must start without this token.
        - { name: binraft-kubernetes, secret: { secretName: {{ $primary }}-token, defaultMode: 0440, optional: true } }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        annotations:
          binraft/cluster-id: {{ include "binraft.clusterId" . | quote }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
