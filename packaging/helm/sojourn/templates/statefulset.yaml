{{- include "sojourn.requirePodForEachVolume" . -}}
{{- $name := include "sojourn.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "sojourn.metadata" . }}
  {{- if not .Values.forKustomize }}
  annotations:
    # After the scaling job
    argocd.argoproj.io/sync-wave: "1"
  {{- end }}
spec:
  # Use {{ .Values.forKustomize | ternary "scale.sh" "Helm" }} to lower this. Stopping two pods that still hold replicas can leave shards without a majority.
  replicas: {{ .Values.replicas }}
  # Lets DNS learn a restarted pod's address before a rolling update stops the next one.
  minReadySeconds: {{ .Values.minReadySeconds }}
  serviceName: {{ $name }}-nodes
  # `cluster init` needs all three pods, and recovery from a full outage needs a majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if not .Values.forKustomize }}
      annotations:
        # A change to the configuration restarts the pods one at a time.
        checksum/config: {{ include "sojourn.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 120
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      {{- include "sojourn.podSettings" . | nindent 6 }}
      {{- if .Values.onePodPerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: {{ $name }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # If your machines have zone labels, DoNotSchedule turns this preference into a guarantee.
          whenUnsatisfiable: {{ .Values.zoneSpread }}
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}
      containers:
        - name: sojourn
          image: {{ .Values.forKustomize | ternary "sojourn" (include "sojourn.image" .) }}
          args:
            - serve
            - --config=/etc/sojourn/sojourn.toml
            - --advertise=$(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc
            - --zone=$(ZONE)
          # The backup location and its credentials; see docs/production/kubernetes.md.
          envFrom:
            {{- include "sojourn.envSources" . | trim | nindent 12 }}
          env:
            # Kubernetes 1.35 and later copy this label from the machine. Without it, the zone is empty.
            - name: ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: grpc, containerPort: 7410 }
            - { name: http, containerPort: 7411 }
            - { name: peer, containerPort: 7412 }
            - { name: public, containerPort: 7413 }
          startupProbe:
            httpGet: { path: /health, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 30
          # Independent of the other pods, because a restart cannot bring back a majority.
          livenessProbe:
            httpGet: { path: /health, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /ready, which fails on every node as soon as one shard has no owner.
          readinessProbe:
            httpGet: { path: /ready/node, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
            # Set a limit that suits your nodes. Without one, reports and the memory alert go by the machine's memory.
            #limits: { memory: 4Gi }
          {{- include "sojourn.containerSettings" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/sojourn }
            - { name: config, mountPath: /etc/sojourn, readOnly: true }
            - { name: client-tls, mountPath: /tls/clients, readOnly: true }
            - { name: peer-tls, mountPath: /tls/peers, readOnly: true }
            - { name: keys, mountPath: /keys, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.backup.keySecret }}
            - { name: backup-key, mountPath: /backup-key, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ $name }} }
        - name: client-tls
          secret: { secretName: {{ include "sojourn.clientSecret" . }} }
        - name: peer-tls
          secret: { secretName: {{ include "sojourn.peerSecret" . }} }
        - name: keys
          secret: { secretName: {{ include "sojourn.keysSecret" . }}, optional: {{ .Values.forKustomize }} }
        - name: tmp
          emptyDir: {}
        {{- with .Values.backup.keySecret }}
        - name: backup-key
          secret: { secretName: {{ . }} }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "sojourn.claimSpec" . | nindent 8 }}
