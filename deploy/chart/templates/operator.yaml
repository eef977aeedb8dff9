{{- $image := required "the image is missing: add --set image=REGISTRY/fathom:TAG (make image builds one)" .Values.image }}
{{- $defaults := merge (deepCopy (.Values.defaults | default dict)) (dict "image" $image) }}
{{- with .Values.imagePullSecrets }}
{{- $_ := set $defaults "patch" (prepend ($defaults.patch | default list) (dict "kind" "Pod" "spec" (dict "imagePullSecrets" .))) }}
{{- end }}
{{- $labels := dict "app.kubernetes.io/name" "fathom-operator" "app.kubernetes.io/instance" .Release.Name | toJson }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-operator
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ toJson (.Values.podAnnotations | default dict) }}
    spec:
      affinity: {{ toJson (.Values.affinity | default dict) }}
      priorityClassName: {{ quote (.Values.priorityClassName | default "") }}
      serviceAccountName: {{ .Release.Name }}-operator
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: fathom
        image: {{ quote $image }}
        args:
        - operator
        - --health=:8081
        - --metrics=:8080
        - --lease={{ include "fathom.lease" . }}
        {{- /* Kubernetes would read $(NAME) as a variable. */}}
        - {{ print "--defaults=" (toJson $defaults) | replace "$" "$$" | quote }}
        {{- with .Values.models }}
        - {{ print "--models=" . | replace "$" "$$" | quote }}
        {{- end }}
        {{- range .Values.namespaces }}
        - {{ print "--watch=" . | quote }}
        {{- end }}
        env: {{ toJson (.Values.env | default list) }}
        ports: [{name: metrics, containerPort: 8080}]
        resources: {{ toJson .Values.resources }}
        readinessProbe: {httpGet: {path: /healthz, port: 8081}, initialDelaySeconds: 2, periodSeconds: 5, timeoutSeconds: 5}
        livenessProbe: {httpGet: {path: /healthz, port: 8081}, initialDelaySeconds: 30, failureThreshold: 6, timeoutSeconds: 5}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes:
      # Private keys pass through it.
      - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PodMonitor" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}-operator
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ $labels }}
  podMetricsEndpoints: [{port: metrics}]
{{- end }}
