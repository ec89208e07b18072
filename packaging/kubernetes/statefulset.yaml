# Generated from the Helm chart by packaging/helm/manifests.sh.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sojourn
spec:
  # Use scale.sh to lower this. Stopping two pods that still hold replicas can leave shards without a majority.
  replicas: 3
  # Lets DNS learn a restarted pod's address before a rolling update stops the next one.
  minReadySeconds: 30
  serviceName: sojourn-nodes
  # `cluster init` needs all three pods, and recovery from a full outage needs a majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: sojourn
  template:
    metadata:
      labels:
        app.kubernetes.io/name: sojourn
    spec:
      terminationGracePeriodSeconds: 120
      serviceAccountName: sojourn
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: sojourn
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # If your machines have zone labels, DoNotSchedule turns this preference into a guarantee.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: sojourn
      containers:
        - name: sojourn
          image: sojourn
          args:
            - serve
            - --config=/etc/sojourn/sojourn.toml
            - --advertise=$(POD_NAME).sojourn-nodes.$(POD_NAMESPACE).svc
            - --zone=$(ZONE)
          # The backup location and its credentials; see docs/production/kubernetes.md.
          envFrom:
            - secretRef: { name: sojourn-backup, optional: true }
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
          resources:
            requests:
              cpu: "1"
              memory: 2Gi
            # Set a limit that suits your nodes. Without one, reports and the memory alert go by the machine's memory.
            #limits: { memory: 4Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /var/lib/sojourn }
            - { name: config, mountPath: /etc/sojourn, readOnly: true }
            - { name: client-tls, mountPath: /tls/clients, readOnly: true }
            - { name: peer-tls, mountPath: /tls/peers, readOnly: true }
            - { name: keys, mountPath: /keys, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: sojourn }
        - name: client-tls
          secret: { secretName: sojourn-tls }
        - name: peer-tls
          secret: { secretName: sojourn-peer-tls }
        - name: keys
          secret: { secretName: sojourn-keys, optional: true }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
