{{- $primary := include "binraft.primaryService" . -}}
{{- if $primary -}}
{{- $metadata := dict "name" $primary "namespace" .Release.Namespace "labels" (include "binraft.labels" . | fromYaml) -}}
{{- $selector := include "binraft.nodeLabels" . | fromYaml | toJson -}}
apiVersion: v1
kind: Service
metadata:
  {{- toYaml $metadata | nindent 2 }}
  # The nodes write the selector: these labels, and the name of the leader's pod. A selector has one
  # owner, so one in this file would make a server-side apply fail, or undo their work.
  annotations: { binraft/selector: {{ quote $selector }} }
spec:
  ports:
    - { name: mysql, port: {{ .Values.service.port }}, targetPort: read-write }
---
# The pods do not run under this account. They keep theirs, with its registry passwords and cloud
# roles, and other pods that share theirs gain no right.
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  {{- omit $metadata "name" | toYaml | nindent 2 }}
  name: {{ $primary }}-token
  annotations: { kubernetes.io/service-account.name: {{ $primary }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [services], resourceNames: [{{ $primary }}], verbs: [list, watch, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $primary }} }
subjects:
  - { kind: ServiceAccount, name: {{ $primary }}, namespace: {{ quote .Release.Namespace }} }
{{- if .Values.primaryService | default dict | dig "admissionPolicy" false }}
{{- $policy := printf "%s.%s.binraft" $primary .Release.Namespace }}
---
# A Role cannot name fields.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [services], resourceNames: [{{ $primary }}] }
  matchConditions:
    - name: by-a-node
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ $primary }}'
  validations:
    {{- range $part, $free := dict "metadata" (list "managedFields") "spec" (list "selector" "publishNotReadyAddresses") }}
    - message: A node may only choose the pod of this Service.
      expression: >-
        [[dyn(object).{{ $part }}, dyn(oldObject).{{ $part }}]].all(both, both.all(one, one.all(key,
        key in {{ toJson $free }} || both.all(other, key in other && other[key] == one[key]))))
    {{- end }}
    - message: A node may only choose the pod of this Service.
      expression: >-
        [{{ $selector }}].all(nodes,
        nodes.all(key, object.spec.selector[key] == nodes[key]))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "binraft.labels" . | nindent 4 }}
spec: { policyName: {{ $policy }}, validationActions: [Deny] }
{{- end }}
{{- end }}
