package manifest

import (
	"cmp"
	"slices"
)

// Trial returns a pod like the workers among the objects of Render. It only validates the job, and requests next to nothing.
func Trial(objects []Object) Object {
	ofKind := func(kind string) Object {
		return objects[slices.IndexFunc(objects, func(o Object) bool { return o["kind"] == kind })]
	}
	const annotation = "fathom.dev/job" // the cluster's ConfigMap still has the old job
	workers, files := ofKind("Job"), ofKind("ConfigMap")["data"]
	container := func(fields Object) Object {
		fields["name"] = "fathom"
		return Object{"spec": Object{"containers": []any{fields}}}
	}
	pod := merge(field(workers, "spec", "template"), container(Object{"args": nil, "startupProbe": nil, "livenessProbe": nil}))
	pod = merge(pod, container(Object{
		"args":         []any{"job", "validate", jobPath + "/spec"},
		"resources":    Object{"requests": Object{"cpu": "100m", "memory": "64Mi", "ephemeral-storage": nil}},
		"volumeMounts": []any{Object{"name": "job", "mountPath": jobPath}},
	}))
	return merge(pod, Object{"apiVersion": "v1", "kind": "Pod",
		"metadata": Object{
			"name":        field(workers, "metadata", "name").(string) + "-trial",
			"labels":      Object{"app.kubernetes.io/name": "fathom-trial"}, // so that nothing takes it for a worker
			"annotations": Object{annotation: cmp.Or(field(files, FollowedFile), field(files, JobFile))},
		},
		"spec": Object{"terminationGracePeriodSeconds": 0, "volumes": []any{Object{"name": "job", "downwardAPI": Object{"items": []any{
			Object{"path": "spec", "fieldRef": Object{"fieldPath": "metadata.annotations['" + annotation + "']"}}}}}}},
	}).(Object)
}
