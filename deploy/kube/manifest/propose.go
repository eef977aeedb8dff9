package manifest

// ProposalObjects returns what it takes to guess the rest of a short job where its data can be read: the workers' service
// account, a ConfigMap with that job, and a pod that prints the proposal. objects are those of Render for any job with the
// same data root and options. store is the model store of a follower, or "".
func ProposalObjects(objects []Object, short, store string) (account, config, pod Object) {
	account, config, pod = LoneTrialObjects(objects)
	config["data"] = Object{"spec": short}
	args := []any{"job", "propose", jobPath + "/spec", "--output=json"}
	if store != "" {
		args = append(args, "--publish="+store)
	}
	pod = merge(pod, Object{"spec": Object{"containers": []any{Object{"name": "fathom", "args": nil}}}}).(Object)
	pod = merge(pod, Object{"spec": Object{"containers": []any{Object{"name": "fathom", "args": args}}}}).(Object)
	return account, config, pod
}
