package manifest

import (
	"cmp"
	"slices"
	"strings"
)

// TrialObjects returns a ConfigMap with the job, and a pod like the workers among the objects of Render. The pod only
// validates the job, and requests next to nothing.
func TrialObjects(objects []Object) (config, pod Object) {
	ofKind := func(kind string) Object {
		return objects[slices.IndexFunc(objects, func(o Object) bool { return o["kind"] == kind })]
	}
	workers, files := ofKind("Job"), ofKind("ConfigMap")["data"]
	name := field(workers, "metadata", "name").(string) + "-trial"
	meta := Object{"name": name, "labels": Object{"app.kubernetes.io/name": "fathom-trial"}} // so that nothing takes it for a worker
	config = object("v1", "ConfigMap", meta, Object{"data": Object{"spec": cmp.Or(field(files, FollowedFile), field(files, JobFile))}})

	container := func(fields Object) Object {
		fields["name"] = "fathom"
		return Object{"spec": Object{"containers": []any{fields}}}
	}
	pod = merge(field(workers, "spec", "template"), container(Object{"args": nil, "startupProbe": nil, "livenessProbe": nil})).(Object)
	spec := pod["spec"].(Object)
	spec["containers"] = slices.DeleteFunc(spec["containers"].([]any), func(c any) bool { // those of OnePod
		return entryKey(c) == string(compCoordinator) || entryKey(c) == string(compPS)
	})
	pod = merge(pod, container(Object{
		"args":         []any{"job", "validate", jobPath + "/spec"},
		"resources":    Object{"requests": Object{"cpu": "100m", "memory": "64Mi", "ephemeral-storage": nil}},
		"volumeMounts": []any{Object{"name": "job", "mountPath": jobPath}},
	})).(Object)
	return config, merge(pod, Object{"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": Object{
		"restartPolicy": "Never", "terminationGracePeriodSeconds": 0,
		"volumes": []any{Object{"name": "job", "configMap": Object{"name": name}}},
	}}).(Object)
}

// LoneTrialObjects is TrialObjects for a job whose other objects may not exist. account is that of the workers, or nil.
func LoneTrialObjects(objects []Object) (account, config, pod Object) {
	config, pod = TrialObjects(objects)
	pod = merge(pod, Object{"spec": Object{"affinity": Object{"podAffinity": nil}}}).(Object) // it may ask for the job's other pods
	for _, volume := range field(pod, "spec", "volumes").([]any) {
		if name := field(volume, "name").(string); strings.Contains(name, "credentials") { // the job has no certificates yet, and this pod needs none
			pod = merge(pod, Object{"spec": Object{"volumes": []any{Object{"name": name, "secret": Object{"optional": true}}}}}).(Object)
		}
	}
	at := slices.IndexFunc(objects, func(o Object) bool {
		return o["kind"] == "ServiceAccount" && field(o, "metadata", "name") == field(pod, "spec", "serviceAccountName")
	})
	if at >= 0 { // a patch may name one of the user's
		account = objects[at]
	}
	return account, config, pod
}
