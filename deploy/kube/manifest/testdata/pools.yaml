---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: etcd
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-etcd
  namespace: default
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
  namespace: default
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
  namespace: default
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
  namespace: default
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
  namespace: default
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
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quickstart-coordinator
subjects:
- kind: ServiceAccount
  name: quickstart-coordinator
  namespace: default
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
  namespace: default
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: etcd
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-etcd
  namespace: default
spec:
  clusterIP: None
  ports:
  - name: client
    port: 2379
    targetPort: client
  - name: peer
    port: 2380
    targetPort: peer
  - name: metrics
    port: 9090
    targetPort: metrics
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: etcd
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
  name: quickstart-coordinator
  namespace: default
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
  namespace: default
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
  namespace: default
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: etcd
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-etcd
  namespace: default
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: etcd
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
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
  namespace: default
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
  namespace: default
spec:
  maxUnavailable: 1
  selector:
    matchExpressions:
    - key: fathom.dev/pool
      operator: DoesNotExist
    matchLabels:
      app.kubernetes.io/component: ps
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
    fathom.dev/pool: fast
  name: quickstart-ps-fast
  namespace: default
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: ps
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
      fathom.dev/pool: fast
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
    fathom.dev/pool: large-2
  name: quickstart-ps-large-2
  namespace: default
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: ps
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
      fathom.dev/pool: large-2
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: etcd
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-etcd
  namespace: default
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: coordinator
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    ports:
    - port: client
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/component: etcd
          app.kubernetes.io/instance: quickstart
          app.kubernetes.io/name: fathom
    ports:
    - port: peer
      protocol: TCP
  - from:
    - namespaceSelector: {}
    ports:
    - port: metrics
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: etcd
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  policyTypes:
  - Ingress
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
  namespace: default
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
  namespace: default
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
  namespace: default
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
    app.kubernetes.io/component: etcd
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: quickstart-etcd
  namespace: default
spec:
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: etcd
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
  serviceName: quickstart-etcd
  template:
    metadata:
      labels:
        app.kubernetes.io/component: etcd
        app.kubernetes.io/instance: quickstart
        app.kubernetes.io/name: fathom
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: etcd
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: etcd
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
              topologyKey: topology.kubernetes.io/zone
            weight: 80
      automountServiceAccountToken: false
      containers:
      - args:
        - etcd
        - --name
        - $(POD_NAME)
        - --data-dir
        - /var/lib/fathom
        - --client-url
        - https://0.0.0.0:2379
        - --advertise-client-url
        - https://$(POD_NAME).quickstart-etcd.default.svc:2379
        - --peer-url
        - https://0.0.0.0:2380
        - --advertise-peer-url
        - https://$(POD_NAME).quickstart-etcd.default.svc:2380
        - --initial-cluster
        - quickstart-etcd-0=https://quickstart-etcd-0.quickstart-etcd.default.svc:2380,quickstart-etcd-1=https://quickstart-etcd-1.quickstart-etcd.default.svc:2380,quickstart-etcd-2=https://quickstart-etcd-2.quickstart-etcd.default.svc:2380
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - $(POD_NAME).quickstart-etcd.default.svc:9090
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: GOMEMLIMIT
          value: "483183819"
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
        - containerPort: 2379
          name: client
        - containerPort: 2380
          name: peer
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
      serviceAccountName: quickstart-etcd
      terminationGracePeriodSeconds: 60
      volumes:
      - name: credentials
        secret:
          defaultMode: 288
          secretName: quickstart-etcd-tls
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
          storage: 2Gi
      storageClassName: standard
      volumeMode: Filesystem
    status:
      phase: Pending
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
  namespace: default
spec:
  minReadySeconds: 5
  podManagementPolicy: Parallel
  replicas: 2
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
        - $(POD_NAME).quickstart-coordinator.default.svc:7070
        - --etcd
        - https://quickstart-etcd-0.quickstart-etcd.default.svc:2379,https://quickstart-etcd-1.quickstart-etcd.default.svc:2379,https://quickstart-etcd-2.quickstart-etcd.default.svc:2379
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
        - $(POD_NAME).quickstart-coordinator.default.svc:9090
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: GOMEMLIMIT
          value: "483183819"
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
        - mountPath: /etc/fathom/credentials
          name: credentials
          readOnly: true
        - mountPath: /tmp
          name: tmp
        - mountPath: /etc/fathom/job
          name: job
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
      - name: credentials
        secret:
          defaultMode: 288
          secretName: quickstart-coordinator-tls
      - emptyDir: {}
        name: tmp
      - configMap:
          name: quickstart-job
        name: job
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
  namespace: default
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
        - $(POD_NAME).quickstart-ps.default.svc:7070
        - --data-dir
        - /var/lib/fathom
        - --coordinator
        - quickstart-coordinator-0.quickstart-coordinator.default.svc:7070,quickstart-coordinator-1.quickstart-coordinator.default.svc:7070
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - $(POD_NAME).quickstart-ps.default.svc:9090
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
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
      storageClassName: standard
      volumeMode: Filesystem
    status:
      phase: Pending
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
    fathom.dev/pool: fast
  name: quickstart-ps-fast
  namespace: default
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
      fathom.dev/pool: fast
  serviceName: quickstart-ps
  template:
    metadata:
      labels:
        app.kubernetes.io/component: ps
        app.kubernetes.io/instance: quickstart
        app.kubernetes.io/name: fathom
        fathom.dev/pool: fast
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
                  fathom.dev/pool: fast
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: ps
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
                  fathom.dev/pool: fast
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
        - $(POD_NAME).quickstart-ps.default.svc:7070
        - --data-dir
        - /var/lib/fathom
        - --coordinator
        - quickstart-coordinator-0.quickstart-coordinator.default.svc:7070,quickstart-coordinator-1.quickstart-coordinator.default.svc:7070
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - $(POD_NAME).quickstart-ps.default.svc:9090
        - --pool
        - fast
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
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
          value: "7730941131"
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
            memory: "8589934592"
          requests:
            cpu: "4"
            memory: "8589934592"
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
        - mountPath: /etc/fathom/credentials
          name: credentials
          readOnly: true
        - mountPath: /tmp
          name: tmp
        - mountPath: /var/lib/fathom
          name: data
      enableServiceLinks: false
      nodeSelector:
        node.example/disk: nvme
        topology.kubernetes.io/zone: a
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
      tolerations:
      - key: dedicated
        operator: Equal
        value: fathom
      - key: spot
        operator: Exists
      volumes:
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
          storage: 100Gi
      storageClassName: nvme
      volumeMode: Filesystem
    status:
      phase: Pending
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: ps
    app.kubernetes.io/instance: quickstart
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
    fathom.dev/pool: large-2
  name: quickstart-ps-large-2
  namespace: default
spec:
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 4
  selector:
    matchLabels:
      app.kubernetes.io/component: ps
      app.kubernetes.io/instance: quickstart
      app.kubernetes.io/name: fathom
      fathom.dev/pool: large-2
  serviceName: quickstart-ps
  template:
    metadata:
      labels:
        app.kubernetes.io/component: ps
        app.kubernetes.io/instance: quickstart
        app.kubernetes.io/name: fathom
        fathom.dev/pool: large-2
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
                  fathom.dev/pool: large-2
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: ps
                  app.kubernetes.io/instance: quickstart
                  app.kubernetes.io/name: fathom
                  fathom.dev/pool: large-2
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
        - $(POD_NAME).quickstart-ps.default.svc:7070
        - --data-dir
        - /var/lib/fathom
        - --coordinator
        - quickstart-coordinator-0.quickstart-coordinator.default.svc:7070,quickstart-coordinator-1.quickstart-coordinator.default.svc:7070
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - $(POD_NAME).quickstart-ps.default.svc:9090
        - --pool
        - large-2
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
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
      storageClassName: standard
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
  name: quickstart-worker
  namespace: default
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
        - quickstart-coordinator-0.quickstart-coordinator.default.svc:7070,quickstart-coordinator-1.quickstart-coordinator.default.svc:7070
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
        - --advertise-metrics
        - quickstart-worker-$(JOB_COMPLETION_INDEX).quickstart-worker.default.svc:9090
        - --until
        - quickstart
        - --threads
        - "2"
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: GOMEMLIMIT
          value: "3865470561"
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
        - mountPath: /etc/fathom/credentials
          name: credentials
          readOnly: true
        - mountPath: /tmp
          name: tmp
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
      - name: credentials
        secret:
          defaultMode: 288
          secretName: quickstart-worker-tls
      - emptyDir: {}
        name: tmp
