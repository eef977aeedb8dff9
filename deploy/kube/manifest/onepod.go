package manifest

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/proto/identity"
)

// OnePodLabel marks the ConfigMap, the Job and the pod of a job with Options.OnePod.
const OnePodLabel = "fathom.dev/one-pod"

// metricsPortOf differs by component where they share the network of one pod.
func (r render) metricsPortOf(c component) int {
	if !r.o.OnePod {
		return metricsPort
	}
	return metricsPort + slices.Index(r.components(), c)
}

// onePod returns the objects of a job with Options.OnePod. Its Job replaces a lost pod, whose coordinator then continues
// from the newest checkpoint.
func (r render) onePod() ([]Object, error) {
	if k := r.job.Spec.Cluster; k.PS != 1 || k.Workers != 1 || r.o.Publish.Models == "" || r.o.Standing {
		return nil, fmt.Errorf("%w: one pod trains one job, with one server and one worker, and publishes it", ErrOptions)
	}
	config, meta := r.configMap(), r.meta(r.workersJob(), compWorker)
	template, err := r.joinedTemplate()
	if err != nil {
		return nil, err
	}
	r.schedule(meta, template)
	workers := object("batch/v1", "Job", meta, Object{"spec": Object{
		"completionMode": "Indexed", "completions": 1, "parallelism": 1, "backoffLimit": 20,
		// The old pod shares nothing with the new one, so a lost node need not be waited for.
		"podReplacementPolicy": "TerminatingOrFailed",
	}})
	for _, o := range []Object{config, workers, template} {
		field(o, "metadata", "labels").(Object)[OnePodLabel] = "true"
	}
	account := object("v1", "ServiceAccount", r.meta(r.name(compCoordinator), compCoordinator), Object{"automountServiceAccountToken": false})
	all := slices.Concat([]Object{account, config}, r.certificates(Secrets(r.job.Metadata.Name, r.o)), []Object{r.policy(compWorker, nil)})
	if r.o.Monitor {
		all = append(all, r.monitor())
	}
	if all, err = r.o.patched(all); err != nil {
		return nil, err
	}
	workers["spec"].(Object)["template"] = template // it has its patches already
	workers, err = r.o.patch("Job", workers)
	return append(all, workers), err
}

// joinedTemplate patches the pod of each component as in a cluster, and merges the three. The worker's container keeps its name.
func (r render) joinedTemplate() (Object, error) {
	joined := Object{}
	for _, c := range slices.Backward(r.components()) {
		template := r.template(c, r.podAmongOthers(c), "OnFailure")
		spec := template["spec"].(Object)
		spec["serviceAccountName"], spec["automountServiceAccountToken"] = r.name(compCoordinator), false
		delete(spec, "affinity")
		delete(spec, "subdomain")
		container := spec["containers"].([]any)[0].(Object)
		delete(container, "lifecycle")
		if c != compCoordinator { // the names of ports must be unique in a pod
			delete(container, "ports")
		}
		for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
			if get, ok := field(container, probe, "httpGet").(Object); ok {
				get["port"] = r.metricsPortOf(c)
			}
		}
		patched, err := r.o.patched([]Object{object("batch/v1", "", r.meta("", c), Object{"spec": Object{"template": template}})})
		if err != nil {
			return nil, err
		}
		template = field(patched[0], "spec", "template").(Object)
		for _, one := range field(template, "spec", "containers").([]any) {
			if entryKey(one) == "fathom" && c != compWorker {
				one.(Object)["name"] = string(c)
			}
		}
		joined = join(joined, template).(Object)
	}
	return merge(joined, Object{"metadata": Object{"labels": r.labels(compWorker)}}).(Object), nil
}

// join adds to a value what only another one has. A patch for all pods has given the same entries to both.
func join(value, other any) any {
	switch value := value.(type) {
	case nil:
		return other
	case Object:
		fields, _ := other.(Object)
		for key, v := range fields {
			value[key] = join(value[key], v)
		}
	case []any:
		entries, _ := other.([]any)
		for _, entry := range entries {
			same := func(e any) bool {
				return reflect.DeepEqual(e, entry) || entryKey(e) != "" && entryKey(e) == entryKey(entry)
			}
			if !slices.ContainsFunc(value, same) {
				value = append(value, entry)
			}
		}
		return value
	}
	return value
}

// podAmongOthers is the process of a component that shares its pod.
func (r render) podAmongOthers(c component) *pod {
	listen := func(port int) []string {
		return []string{"--listen", "127.0.0.1:" + strconv.Itoa(port), "--advertise", "localhost:" + strconv.Itoa(port)}
	}
	coordinator := []string{"--coordinator", "localhost:" + strconv.Itoa(grpcPort)}
	args := map[component][]string{
		compCoordinator: slices.Concat(listen(grpcPort), []string{"--embedded-etcd", "/tmp/etcd", "--page"}, r.o.task()),
		compPS:          slices.Concat(listen(grpcPort+1), []string{"--data-dir", "/tmp/shards"}, coordinator),
		compWorker:      coordinator,
	}[c]
	p := r.podWithout(c, slices.Concat([]string{string(c), "--name", r.name(c) + "-0", "--credentials", credentialsPath}, args))
	p.args("--advertise-metrics", "localhost:"+strconv.Itoa(r.metricsPortOf(c)))
	p.mount("credentials-"+string(c), credentialsPath, Object{"secret": Object{"secretName": r.secret(identity.Role(c)), "defaultMode": 0o440}})
	p.mountScratch("tmp-" + string(c))
	r.mountData(p)
	switch o := r.o; c {
	case compCoordinator:
		p.mount("job", jobPath, Object{"configMap": Object{"name": JobConfig(r.job.Metadata.Name)}})
		p.resources(o.Requests.ControlCPU, cmp.Or(o.CoordinatorMemory, o.Requests.ControlMemory+o.EvaluationMemory), o.coordinatorMemory())
		p.sizeScratch(o.CoordinatorScratch)
	case compPS:
		p.resources(o.ServerCPU, o.Requests.ServerMemory, o.ServerMemory)
		p.sizeScratch(o.ServerScratch)
	default:
		p.resources(o.WorkerCPU, o.Requests.WorkerMemory, o.WorkerMemory)
		p.sizeScratch(o.WorkerScratch)
	}
	return p
}
