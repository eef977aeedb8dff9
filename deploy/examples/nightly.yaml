# Trains a job every night on a cluster of its own, publishes the model and removes the cluster.
# Put in your image and bucket, then:
#   kubectl apply -n ml -f deploy/examples/rights.yaml
#   kubectl create configmap clicks -n ml --from-file=job.yaml
#   kubectl apply -n ml -f deploy/examples/nightly.yaml
apiVersion: batch/v1
kind: CronJob
metadata: {name: clicks-nightly}
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The training goes on if this pod is lost, and the next one attaches to it.
      backoffLimit: 3
      # A night that stalls ends after 23 hours, so that the next one can start.
      activeDeadlineSeconds: 82800
      podFailurePolicy:
        rules:
        # The job or its data are at fault, or the gate holds the model back, so trying again does not help.
        - {action: FailJob, onExitCodes: {operator: In, values: [64, 65]}}
      template:
        spec:
          serviceAccountName: fathom
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
          - name: launch
            image: registry.example/fathom:v1
            env:
            - {name: NIGHT, valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/job-name']"}}}
            args:
            - launch
            - /job/job.yaml
            # Every night has its own name, so that a cluster that an earlier one left is not taken for its own.
            - --set=metadata.name=$(NIGHT)
            - --image=registry.example/fathom:v1
            - --env-secret=store
            - --rows=1000000
            - --publish=s3://models/clicks
            - --keep-models=30
            - --replace-lost-nodes
            - --rm
            resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 512Mi}}
            securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
            volumeMounts:
            - {name: job, mountPath: /job}
            - {name: tmp, mountPath: /tmp}
          volumes:
          - {name: job, configMap: {name: clicks}}
          - {name: tmp, emptyDir: {}}
