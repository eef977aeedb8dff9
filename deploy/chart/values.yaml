# The image of the operator, and of jobs that name none. It is required, and needs a tag other than latest, or a digest.
image: ""
# Secrets for pulling it, such as [{name: registry}]. The pods of jobs get them too.
imagePullSecrets: []

# The URL of a bucket. A job without spec.launch.publish publishes to URL/NAMESPACE/NAME.
models: ""

# Settings of spec.launch for jobs that leave them out, such as env_secret. A job's patches are applied after these.
defaults:
  rows: 1000000
  replace_lost_nodes: true

# The namespaces to watch, instead of that of the release. See docs/security.md first.
namespaces: []

# Lets the cluster's roles view and edit read and write TrainingJobs. It needs an administrator; see docs/security.md first.
aggregateRoles: false

# Lets every service account of the watched namespaces read a node by its name. The coordinators then know zones, and replace the
# local volumes of deleted nodes. It needs an administrator.
readNodes: false

# These are for the operator's own pods, of which one leads.
replicas: 1
resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 1Gi}
env: []
podAnnotations: {}
priorityClassName: ""
affinity: {}
nodeSelector: {}
tolerations:
# The operator leaves a lost node early, so that it can recover the jobs.
- {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
