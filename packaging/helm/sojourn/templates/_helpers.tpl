{{/* Leaves room for the suffixes of pods and jobs, and includes the word by which the alert rules find the nodes. */}}
{{- define "sojourn.name" -}}
{{- $default := contains "sojourn" .Release.Name | ternary .Release.Name (printf "%s-sojourn" .Release.Name) -}}
{{- $name := .Values.fullnameOverride | default $default -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" $name) -}}
{{- fail (printf "the name %q must start with a letter and have at most 45 letters, digits and hyphens; set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "sojourn.podDomain" -}}
{{ include "sojourn.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "sojourn.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The namespace and labels of a resource. More labels can follow. */}}
{{- define "sojourn.metadata" -}}
{{- if not .Values.forKustomize }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    app.kubernetes.io/name: {{ include "sojourn.name" . }}
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
    app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
{{- end }}

{{/* cert-manager's secrets have their own names, because it could not overwrite the chart's. */}}
{{- define "sojourn.tlsSecretPrefix" -}}
{{ include "sojourn.name" . }}{{ if .Values.tls.certManager.enabled }}-issued{{ end }}
{{- end }}

{{- define "sojourn.clientSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "sojourn.tlsSecretPrefix" .)) }}
{{- end }}

{{- define "sojourn.peerSecret" -}}
{{ .Values.tls.existingPeerSecret | default (printf "%s-peer-tls" (include "sojourn.tlsSecretPrefix" .)) }}
{{- end }}

{{- define "sojourn.keysSecret" -}}
{{ .Values.keys.existingSecret | default (printf "%s-keys" (include "sojourn.name" .)) }}
{{- end }}

{{/* The certificates that the user has not supplied. The wildcard covers pods that are added later. */}}
{{- define "sojourn.missingCertificates" -}}
{{- $name := include "sojourn.name" . }}
{{- if not .Values.tls.existingSecret }}
- secret: {{ include "sojourn.clientSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  usages: [digital signature, server auth]
  names:
    - "*.{{ include "sojourn.podDomain" . }}"
    {{- range list $name (printf "%s-public" $name) }}
    - {{ . }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.cluster.local
    {{- end }}
    - localhost
    {{- range .Values.tls.extraNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
{{- if not .Values.tls.existingPeerSecret }}
- secret: {{ include "sojourn.peerSecret" . }}
  usages: [digital signature, server auth, client auth]
  names: ["*.{{ include "sojourn.podDomain" . }}"]
{{- end }}
{{- end }}

{{/* The settings that the pods of nodes and jobs share. */}}
{{- define "sojourn.podSettings" -}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "sojourn.containerSettings" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{/* The variables with the credentials for the backups, and the user's own. */}}
{{- define "sojourn.envSources" -}}
{{- with .Values.backup.existingSecret }}
- secretRef: { name: {{ . }} }
{{- else }}
- secretRef: { name: {{ include "sojourn.name" . }}-backup, optional: true }
{{- end }}
{{- with .Values.extraEnvFrom }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- define "sojourn.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.storage.size }}
{{- end }}

{{/* Volumes outlive their StatefulSet, and a new one without all of them could leave shards without a majority. */}}
{{- define "sojourn.requirePodForEachVolume" -}}
{{- $name := include "sojourn.name" . }}
{{- $claim := printf "data-%s-%d" $name (int .Values.replicas) }}
{{- $isNew := not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if and $isNew (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
{{- fail (printf "the volume claim %s belongs to a larger cluster; install with its former number of replicas, and then scale down" $claim) }}
{{- end }}
{{- end }}
