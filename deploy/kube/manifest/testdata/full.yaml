---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-ps
  namespace: ml
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: worker
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-worker
  namespace: ml
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
rules:
- apiGroups:
  - batch
  resourceNames:
  - quickstart-worker
  resources:
  - jobs
  verbs:
  - get
  - patch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quickstart-coordinator
subjects:
- kind: ServiceAccount
  name: quickstart-coordinator
  namespace: ml
---
apiVersion: v1
data:
  job.json: '...'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-job
  namespace: ml
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
spec:
  commonName: fathom-coordinator
  dnsNames:
  - '*.quickstart-coordinator.ml.svc'
  - quickstart-coordinator.ml.svc
  - localhost
  - watch.example.net
  duration: 720h
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: fathom-ca
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  secretName: quickstart-coordinator-tls
  uris:
  - spiffe://fathom/quickstart/coordinator/quickstart-coordinator
  usages:
  - digital signature
  - server auth
  - client auth
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-ps
  namespace: ml
spec:
  commonName: fathom-ps
  dnsNames:
  - '*.quickstart-ps.ml.svc'
  duration: 720h
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: fathom-ca
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  secretName: quickstart-ps-tls
  uris:
  - spiffe://fathom/quickstart/ps/quickstart-ps
  usages:
  - digital signature
  - server auth
  - client auth
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/component: admin
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-admin
  namespace: ml
spec:
  commonName: fathom-admin
  duration: 720h
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: fathom-ca
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  secretName: quickstart-admin-tls
  uris:
  - spiffe://fathom/quickstart/admin/admin
  usages:
  - digital signature
  - server auth
  - client auth
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/component: viewer
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-viewer
  namespace: ml
spec:
  commonName: fathom-viewer
  duration: 720h
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: fathom-ca
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  secretName: quickstart-viewer-tls
  uris:
  - spiffe://fathom/quickstart/viewer/prometheus
  usages:
  - digital signature
  - server auth
  - client auth
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
spec:
  clusterIP: None
  ports:
  - name: grpc
    port: 7070
    targetPort: grpc
  - name: metrics
    port: 9090
    targetPort: metrics
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/name: fathom
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-ps
  namespace: ml
spec:
  clusterIP: None
  ports:
  - name: grpc
    port: 7070
    targetPort: grpc
  - name: metrics
    port: 9090
    targetPort: metrics
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/name: fathom
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: worker
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-worker
  namespace: ml
spec:
  clusterIP: None
  ports:
  - name: metrics
    port: 9090
    targetPort: metrics
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: worker
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/name: fathom
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-page
  namespace: ml
spec:
  ports:
  - name: https
    port: 443
    targetPort: metrics
  selector:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/name: fathom
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  annotations:
    haproxy.org/ssl-passthrough: "true"
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-page
  namespace: ml
spec:
  rules:
  - host: watch.example.net
    http:
      paths:
      - backend:
          service:
            name: quickstart-page
            port:
              name: https
        path: /
        pathType: Prefix
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: coordinator
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-ps
  namespace: ml
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: ps
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: coordinator
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: ps
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: worker
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    ports:
    - port: grpc
      protocol: TCP
  - from:
    - namespaceSelector: {}
    ports:
    - port: metrics
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: coordinator
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-ps
  namespace: ml
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: ps
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: worker
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    ports:
    - port: grpc
      protocol: TCP
  - from:
    - namespaceSelector: {}
    ports:
    - port: metrics
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: ps
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: worker
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-worker
  namespace: ml
spec:
  ingress:
  - from:
    - namespaceSelector: {}
    ports:
    - port: metrics
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: worker
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  policyTypes:
  - Ingress
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-coordinator
  namespace: ml
spec:
  minReadySeconds: 5
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: coordinator
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  serviceName: quickstart-coordinator
  template:
    metadata:
      labels:
        app.kubernetes.io/component: coordinator
        app.kubernetes.io/instance: quickstart
        app.kubernetes.io/name: fathom
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: coordinator
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: coordinator
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
              topologyKey: topology.kubernetes.io/zone
            weight: 80
      automountServiceAccountToken: true
      containers:
      - args:
        - coordinator
        - --name
        - $(POD_NAME)
        - --listen
        - :7070
        - --advertise
        - $(POD_NAME).quickstart-coordinator.ml.svc:7070
        - --etcd
        - https://etcd.example:2379
        - --cluster
        - fathom/quickstart
        - --submit
        - /etc/fathom/job/job.json
        - --workers-job
        - quickstart-worker
        - --credentials
        - /etc/fathom/credentials
        - --page
        - --metrics
        - :9090
        - --advertise-metrics
        - $(POD_NAME).quickstart-coordinator.ml.svc:9090
        - --etcd-credentials
        - /etc/fathom/etcd
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: FATHOM_ENV_DIR
          value: /etc/fathom/env
        - name: GOMEMLIMIT
          value: "483183819"
        envFrom:
        - secretRef:
            name: store
        image: registry.example/fathom:v1.2.3
        lifecycle:
          preStop:
            sleep:
              seconds: 2
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 5
        name: fathom
        ports:
        - containerPort: 7070
          name: grpc
        - containerPort: 9090
          name: metrics
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: metrics
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            memory: "536870912"
          requests:
            cpu: 500m
            memory: "536870912"
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 180
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          initialDelaySeconds: 3
          periodSeconds: 5
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/fathom/env
          name: env
          readOnly: true
        - mountPath: /etc/fathom/credentials
          name: credentials
          readOnly: true
        - mountPath: /tmp
          name: tmp
        - mountPath: /etc/fathom/job
          name: job
          readOnly: true
        - mountPath: /etc/fathom/etcd
          name: etcd
          readOnly: true
        - mountPath: /data
          name: samples
          readOnly: true
      enableServiceLinks: false
      restartPolicy: Always
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: quickstart-coordinator
      terminationGracePeriodSeconds: 60
      volumes:
      - name: env
        secret:
          defaultMode: 288
          optional: true
          secretName: store
      - name: credentials
        secret:
          defaultMode: 288
          secretName: quickstart-coordinator-tls
      - emptyDir: {}
        name: tmp
      - configMap:
          name: quickstart-job
        name: job
      - name: etcd
        secret:
          defaultMode: 288
          secretName: etcd-client
      - name: samples
        persistentVolumeClaim:
          claimName: samples
          readOnly: true
  updateStrategy:
    type: RollingUpdate
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-ps
  namespace: ml
spec:
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: ps
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  serviceName: quickstart-ps
  template:
    metadata:
      labels:
        app.kubernetes.io/component: ps
        app.kubernetes.io/instance: quickstart
        app.kubernetes.io/name: fathom
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: ps
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: ps
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
              topologyKey: topology.kubernetes.io/zone
            weight: 80
      automountServiceAccountToken: false
      containers:
      - args:
        - ps
        - --name
        - $(POD_NAME)
        - --listen
        - :7070
        - --advertise
        - $(POD_NAME).quickstart-ps.ml.svc:7070
        - --data-dir
        - /var/lib/fathom
        - --coordinator
        - quickstart-coordinator-0.quickstart-coordinator.ml.svc:7070,quickstart-coordinator-1.quickstart-coordinator.ml.svc:7070,quickstart-coordinator-2.quickstart-coordinator.ml.svc:7070
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - $(POD_NAME).quickstart-ps.ml.svc:9090
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: FATHOM_ENV_DIR
          value: /etc/fathom/env
        - name: FATHOM_HOST
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: spec.nodeName
        - name: FATHOM_ZONE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        - name: GOMEMLIMIT
          value: "1932735276"
        envFrom:
        - secretRef:
            name: store
        image: registry.example/fathom:v1.2.3
        lifecycle:
          preStop:
            sleep:
              seconds: 2
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 5
        name: fathom
        ports:
        - containerPort: 7070
          name: grpc
        - containerPort: 9090
          name: metrics
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: metrics
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            memory: "2147483648"
          requests:
            cpu: "2"
            memory: "2147483648"
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 180
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          initialDelaySeconds: 3
          periodSeconds: 5
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/fathom/env
          name: env
          readOnly: true
        - mountPath: /etc/fathom/credentials
          name: credentials
          readOnly: true
        - mountPath: /tmp
          name: tmp
        - mountPath: /var/lib/fathom
          name: data
      enableServiceLinks: false
      restartPolicy: Always
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: quickstart-ps
      terminationGracePeriodSeconds: 60
      volumes:
      - name: env
        secret:
          defaultMode: 288
          optional: true
          secretName: store
      - name: credentials
        secret:
          defaultMode: 288
          secretName: quickstart-ps-tls
      - emptyDir: {}
        name: tmp
  updateStrategy:
    type: RollingUpdate
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 20Gi
      storageClassName: fast
      volumeMode: Filesystem
    status:
      phase: Pending
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    app.kubernetes.io/component: worker
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
    kueue.x-k8s.io/queue-name: gpu-free
  name: quickstart-worker
  namespace: ml
spec:
  backoffLimitPerIndex: 20
  completionMode: Indexed
  completions: 2
  maxFailedIndexes: 0
  parallelism: 2
  podFailurePolicy:
    rules:
    - action: FailJob
      onExitCodes:
        containerName: fathom
        operator: In
        values:
        - 64
        - 75
    - action: Ignore
      onExitCodes:
        containerName: fathom
        operator: In
        values:
        - 143
    - action: Ignore
      onPodConditions:
      - status: "True"
        type: DisruptionTarget
  podReplacementPolicy: Failed
  template:
    metadata:
      labels:
        app.kubernetes.io/component: worker
        app.kubernetes.io/instance: quickstart
        app.kubernetes.io/name: fathom
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - worker
        - --name
        - quickstart-worker-$(JOB_COMPLETION_INDEX)
        - --coordinator
        - quickstart-coordinator-0.quickstart-coordinator.ml.svc:7070,quickstart-coordinator-1.quickstart-coordinator.ml.svc:7070,quickstart-coordinator-2.quickstart-coordinator.ml.svc:7070
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - quickstart-worker-$(JOB_COMPLETION_INDEX).quickstart-worker.ml.svc:9090
        - --threads
        - "2"
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: FATHOM_ENV_DIR
          value: /etc/fathom/env
        - name: GOMEMLIMIT
          value: "3865470561"
        envFrom:
        - secretRef:
            name: store
        image: registry.example/fathom:v1.2.3
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 5
        name: fathom
        ports:
        - containerPort: 9090
          name: metrics
        resources:
          limits:
            memory: "4294967296"
          requests:
            cpu: "2"
            memory: "4294967296"
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 180
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          initialDelaySeconds: 3
          periodSeconds: 5
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/fathom/env
          name: env
          readOnly: true
        - mountPath: /etc/fathom/credentials
          name: credentials
          readOnly: true
        - mountPath: /tmp
          name: tmp
        - mountPath: /data
          name: samples
          readOnly: true
      enableServiceLinks: false
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: quickstart-worker
      subdomain: quickstart-worker
      terminationGracePeriodSeconds: 60
      volumes:
      - name: env
        secret:
          defaultMode: 288
          optional: true
          secretName: store
      - name: credentials
        secret:
          defaultMode: 288
          secretName: team-worker-tls
      - emptyDir: {}
        name: tmp
      - name: samples
        persistentVolumeClaim:
          claimName: samples
          readOnly: true
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  labels:
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart
  namespace: ml
spec:
  podMetricsEndpoints:
  - port: metrics
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_app_kubernetes_io_instance
      targetLabel: fathom_cluster
    scheme: https
    tlsConfig:
      ca:
        secret:
          key: ca.crt
          name: quickstart-viewer-tls
      cert:
        secret:
          key: tls.crt
          name: quickstart-viewer-tls
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: quickstart-viewer-tls
  selector:
    matchLabels:
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
