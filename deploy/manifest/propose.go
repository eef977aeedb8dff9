package manifest

import (
	"slices"
	"strings"
)

// ProposalObjects returns what it takes to guess the rest of a short job where its data can be read: the workers' service
// account, a ConfigMap with that job, and a pod that prints the proposal. objects are those of Render for any job with the
// same data root and options. store is the model store of a follower, or "".
func ProposalObjects(objects []Object, short, store string) (account, config, pod Object) {
	config, pod = TrialObjects(objects)
	config["data"] = Object{"spec": short}
	args := []any{"job", "propose", jobPath + "/spec", "--output=json"}
	if store != "" {
		args = append(args, "--publish="+store)
	}
	pod = merge(pod, Object{"spec": Object{"containers": []any{Object{"name": "fathom", "args": nil}}}}).(Object)
	pod = merge(pod, Object{"spec": Object{"containers": []any{Object{"name": "fathom", "args": args}}}}).(Object)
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
