{{- if .Values.volumeCommand }}
{{- $name := include "sojourn.name" . -}}
# Runs `restore` or `repair` while the pods are stopped. The StatefulSet adopts the claim, which this creates if it is missing.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  {{- include "sojourn.metadata" . }}
spec:
  {{- include "sojourn.claimSpec" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-volume
  {{- include "sojourn.metadata" . }}
spec:
  # The operator must read why it failed.
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}-jobs
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.jobs.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      # The nodes' identity, which has access to the bucket
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      {{- include "sojourn.podSettings" . | nindent 6 }}
      containers:
        - name: sojourn
          image: {{ include "sojourn.image" . }}
          args: {{ append .Values.volumeCommand "--data=/var/lib/sojourn" | toJson }}
          envFrom:
            {{- include "sojourn.envSources" . | trim | nindent 12 }}
          env:
            - { name: SOJOURN_BACKUP__CREDENTIALS, value: {{ .Values.backup.credentials }} }
            {{- if .Values.backup.keySecret }}
            - { name: SOJOURN_BACKUP__KEY_FILE, value: /backup-key/backup.key }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- include "sojourn.containerSettings" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/sojourn }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.backup.keySecret }}
            - { name: backup-key, mountPath: /backup-key, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $name }}-0 }
        - name: tmp
          emptyDir: {}
        {{- with .Values.backup.keySecret }}
        - name: backup-key
          secret: { secretName: {{ . }} }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
