---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: clicks-serve
  namespace: ads
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: clicks-serve
  namespace: ads
spec:
  ports:
  - name: http
    port: 8080
    targetPort: http
  - name: grpc
    port: 7070
    targetPort: grpc
  - name: metrics
    port: 9090
    targetPort: metrics
  selector:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/name: fathom
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: clicks-serve
  namespace: ads
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: serve
      app.kubernetes.io/instance: clicks
      app.kubernetes.io/name: fathom
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: clicks-serve
  namespace: ads
spec:
  ingress:
  - from:
    - namespaceSelector:
        matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values:
          - ads
    ports:
    - port: http
      protocol: TCP
  - from:
    - namespaceSelector:
        matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values:
          - ads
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
      app.kubernetes.io/component: serve
      app.kubernetes.io/instance: clicks
      app.kubernetes.io/name: fathom
  policyTypes:
  - Ingress
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  labels:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: clicks-serve
  namespace: ads
spec:
  maxReplicas: 10
  metrics:
  - resource:
      name: cpu
      target:
        averageUtilization: 60
        type: Utilization
    type: Resource
  minReplicas: 2
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: clicks-serve
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: serve
    app.kubernetes.io/instance: clicks
    app.kubernetes.io/managed-by: fathom
    app.kubernetes.io/name: fathom
  name: clicks-serve
  namespace: ads
spec:
  progressDeadlineSeconds: 604800
  selector:
    matchLabels:
      app.kubernetes.io/component: serve
      app.kubernetes.io/instance: clicks
      app.kubernetes.io/name: fathom
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/component: serve
        app.kubernetes.io/instance: clicks
        app.kubernetes.io/name: fathom
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: serve
                  app.kubernetes.io/instance: clicks
                  app.kubernetes.io/name: fathom
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: serve
                  app.kubernetes.io/instance: clicks
                  app.kubernetes.io/name: fathom
              topologyKey: topology.kubernetes.io/zone
            weight: 80
      automountServiceAccountToken: false
      containers:
      - args:
        - serve
        - --name
        - clicks-serve
        - --model
        - clicks=s3://bucket/models
        - --listen
        - :8080
        - --grpc
        - :7070
        - --wait
        - --credentials
        - /etc/fathom/credentials
        - --metrics
        - :9090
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
        - containerPort: 8080
          name: http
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
      serviceAccountName: clicks-serve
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
          secretName: clicks-serve-tls
      - emptyDir: {}
        name: tmp
