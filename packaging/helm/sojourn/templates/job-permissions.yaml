{{- $name := include "sojourn.name" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-jobs
  {{- include "sojourn.metadata" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-jobs
  {{- include "sojourn.metadata" . }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, patch]
    resourceNames: [{{ $name }}]
  # This claim shows that a cluster has more than one node.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
    resourceNames: [data-{{ $name }}-1]
  # The claims of the first three pods are never deleted.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, delete]
    resourceNames:
      {{- range untilStep 3 65 1 }}
      - data-{{ $name }}-{{ . }}
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-jobs
  {{- include "sojourn.metadata" . }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-jobs }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-jobs, namespace: {{ .Release.Namespace | quote }} }
