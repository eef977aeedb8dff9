# Models of fathom on KServe: apply this with your image, then
#
#   apiVersion: serving.kserve.io/v1beta1
#   kind: InferenceService
#   metadata: {name: clicks}
#   spec:
#     predictor:
#       model:
#         modelFormat: {name: fathom}
#         protocolVersion: v2
#         storageUri: s3://bucket/exports/clicks
#
# KServe copies only that folder, and a model in a store may need files of the models before it. So name the result of
#
#   fathom export --model s3://bucket/models --out s3://bucket/exports/clicks
#
# For gRPC, write protocolVersion: grpc-v2. It has a runtime of its own, because Knative routes to only one port of a
# container, and sends gRPC only to a port named h2c.
apiVersion: serving.kserve.io/v1alpha1
kind: ServingRuntime
metadata:
  name: fathom
spec:
  supportedModelFormats:
  - name: fathom
    version: "1"
    autoSelect: true
  protocolVersions: [v2]
  containers:
  - name: kserve-container
    image: registry.example/fathom:v1
    # KServe puts the artifact into /mnt/models, and speaks TLS in front of the pod.
    args: [serve, "--model={{.Name}}=/mnt/models", "--listen=:8080", "--grpc=:9000", "--metrics=:9090", --plain]
    ports:
    - {containerPort: 8080, protocol: TCP}
    readinessProbe:
      httpGet: {path: /v2/health/ready, port: 8080}
    resources:
      requests: {cpu: "1", memory: 2Gi}
      limits: {memory: 2Gi}
---
apiVersion: serving.kserve.io/v1alpha1
kind: ServingRuntime
metadata:
  name: fathom-grpc
spec:
  supportedModelFormats:
  - name: fathom
    version: "1"
    autoSelect: true
  protocolVersions: [grpc-v2]
  containers:
  - name: kserve-container
    image: registry.example/fathom:v1
    args: [serve, "--model={{.Name}}=/mnt/models", "--listen=:8080", "--grpc=:9000", "--metrics=:9090", --plain]
    ports:
    - {name: h2c, containerPort: 9000, protocol: TCP}
    resources:
      requests: {cpu: "1", memory: 2Gi}
      limits: {memory: 2Gi}
