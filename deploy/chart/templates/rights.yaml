{{- $name := print .Release.Name "-operator" }}
{{- $subjects := list (dict "kind" "ServiceAccount" "name" $name "namespace" .Release.Namespace) | toJson }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}-election, namespace: {{ quote .Release.Namespace }}}
rules:
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{ include "fathom.lease" . }}], verbs: [get, update]}
- {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}-election, namespace: {{ quote .Release.Namespace }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-election}
subjects: {{ $subjects }}
{{- range .Values.namespaces | default (list .Release.Namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}, namespace: {{ quote . }}}
rules:
- {apiGroups: [fathom.dev], resources: [trainingjobs], verbs: [get, list, watch]}
- {apiGroups: [fathom.dev], resources: [trainingjobs/status], verbs: [patch]}
# So that a deletion in the foreground waits for the pods.
- {apiGroups: [fathom.dev], resources: [trainingjobs/finalizers], verbs: [update]}
- {apiGroups: [events.k8s.io], resources: [events], verbs: [create, patch]}
# The objects of a job.
- apiGroups: ["", apps, autoscaling, batch, policy, networking.k8s.io, rbac.authorization.k8s.io, monitoring.coreos.com, cert-manager.io]
  resources: [configmaps, services, serviceaccounts, secrets, statefulsets, jobs, poddisruptionbudgets, networkpolicies, ingresses,
    deployments, horizontalpodautoscalers, roles, rolebindings, podmonitors, certificates]
  verbs: [get, list, create, patch, delete]
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, patch, delete]}
# Watching a job, trying an edit in one pod, and replacing the pods of a lost node.
- {apiGroups: [""], resources: [pods], verbs: [get, list, create, delete]}
- {apiGroups: [""], resources: [pods/status], verbs: [patch]}
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
- {apiGroups: [""], resources: [pods/portforward], verbs: [create]}
- {apiGroups: [""], resources: [events], verbs: [list]}
# What the coordinators get. Kubernetes lets nobody grant a right that they lack.
- {apiGroups: [""], resources: [pods/eviction, events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}, namespace: {{ quote . }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: {{ $subjects }}
{{- end }}
{{- if .Values.aggregateRoles }}
{{- range $role, $verbs := dict "view" (list "get" "list" "watch") "edit" (list "create" "update" "patch" "delete") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}-{{ $role }}
  labels: {rbac.authorization.k8s.io/aggregate-to-{{ $role }}: "true"}
rules:
- {apiGroups: [fathom.dev], resources: [trainingjobs], verbs: {{ toJson $verbs }}}
{{- end }}
{{- end }}
{{- if .Values.readNodes }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ .Release.Namespace }}-{{ $name }}-nodes}
rules:
- {apiGroups: [""], resources: [nodes, persistentvolumes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ .Release.Namespace }}-{{ $name }}-nodes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ .Release.Namespace }}-{{ $name }}-nodes}
subjects:
- {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
# Each job has a service account of its own for its coordinators.
{{- range .Values.namespaces | default (list .Release.Namespace) }}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:serviceaccounts:{{ . }}"}
{{- end }}
{{- end }}
