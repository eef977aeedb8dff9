# The rights that fathom's commands need in one namespace, and a service account that has them.
#   kubectl apply -n ml -f deploy/examples/rights.yaml
# Bind the Role to people, too: kubectl create rolebinding team -n ml --role fathom --group GROUP
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: fathom}
rules:
# The objects of fathom launch and fathom manifest serve.
- apiGroups: ["", apps, autoscaling, batch, policy, networking.k8s.io, rbac.authorization.k8s.io]
  resources: [configmaps, services, serviceaccounts, secrets, statefulsets, deployments, horizontalpodautoscalers, jobs,
    poddisruptionbudgets, networkpolicies, ingresses, roles, rolebindings]
  verbs: [get, list, create, patch, delete]
# Where the Prometheus operator or cert-manager is installed.
- apiGroups: [monitoring.coreos.com, cert-manager.io]
  resources: [podmonitors, certificates]
  verbs: [get, list, create, patch, delete]
# Where fathom's operator is installed.
- {apiGroups: [fathom.dev], resources: [trainingjobs], verbs: [get, list, watch, create, update, patch, delete]}
# Watching a job, and talking to it.
- {apiGroups: [""], resources: [pods, events], verbs: [get, list]}
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
- {apiGroups: [""], resources: [pods/portforward], verbs: [get, create]}
# What the coordinators get. Kubernetes lets nobody grant a right that they lack.
- {apiGroups: [""], resources: [pods/eviction, events], verbs: [create]}
# For delete --purge and launch --rm.
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, delete]}
# For launch --replace-lost-nodes and fathom recover.
- {apiGroups: [""], resources: [pods], verbs: [delete]}
- {apiGroups: [""], resources: [pods/status, persistentvolumeclaims], verbs: [patch]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: fathom}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: fathom}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fathom}
subjects: [{kind: ServiceAccount, name: fathom}]
