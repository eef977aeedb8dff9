package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
)

// Where things are in the containers.
const (
	credentialsPath = "/etc/fathom/credentials"
	etcdPath        = "/etc/fathom/etcd"
	caPath          = "/etc/fathom/ca"
	envPath         = "/etc/fathom/env"
	jobPath         = "/etc/fathom/job"
	dataPath        = "/var/lib/fathom"
	podName         = "$(POD_NAME)"
)

// ZoneLabel names the zone of a node. Since 1.35 Kubernetes copies it to the node's pods.
const ZoneLabel = "topology.kubernetes.io/zone"

// user is who the processes run as; nobody on the node has this number.
const user = 65532

// named is a job of which only the name matters.
func named(name string) *job.Job { return &job.Job{Metadata: job.Metadata{Name: name}} }

// coordinators are the addresses of all coordinators.
func (r render) coordinators() string {
	var all []string
	for i := range r.o.Coordinators {
		all = append(all, r.host(compCoordinator, r.name(compCoordinator)+"-"+strconv.Itoa(i))+":"+strconv.Itoa(grpcPort))
	}
	return strings.Join(all, ",")
}

// etcdMembers is the size of the etcd that is rendered.
const etcdMembers = 3

func (r render) etcdURL(member, port int) string {
	return "https://" + r.host(compEtcd, r.name(compEtcd)+"-"+strconv.Itoa(member)) + ":" + strconv.Itoa(port)
}

func (r render) etcdURLs() string {
	if len(r.o.Etcd) > 0 {
		return strings.Join(r.o.Etcd, ",")
	}
	var all []string
	for i := range etcdMembers {
		all = append(all, r.etcdURL(i, clientPort))
	}
	return strings.Join(all, ",")
}

func (r render) etcd() Object {
	var members []string
	for i := range etcdMembers {
		members = append(members, r.name(compEtcd)+"-"+strconv.Itoa(i)+"="+r.etcdURL(i, peerPort))
	}
	self := "https://" + r.host(compEtcd, podName)
	p := r.pod(compEtcd, []string{"etcd", "--name", podName, "--data-dir", dataPath,
		"--client-url", fmt.Sprintf("https://0.0.0.0:%d", clientPort), "--advertise-client-url", fmt.Sprintf("%s:%d", self, clientPort),
		"--peer-url", fmt.Sprintf("https://0.0.0.0:%d", peerPort), "--advertise-peer-url", fmt.Sprintf("%s:%d", self, peerPort),
		"--initial-cluster", strings.Join(members, ","), "--credentials", credentialsPath})
	p.resources(r.o.Requests.ControlCPU, r.o.Requests.ControlMemory, controlMemory)
	return r.statefulSet(compEtcd, p, set{replicas: etcdMembers, storage: r.o.EtcdStorage, class: r.o.StorageClass})
}

func (r render) coordinator() Object {
	task := r.o.task()
	args := slices.Concat([]string{"coordinator", "--name", podName, "--listen", fmt.Sprintf(":%d", grpcPort),
		"--advertise", fmt.Sprintf("%s:%d", r.host(compCoordinator, podName), grpcPort), "--etcd", r.etcdURLs(),
		"--cluster", "fathom/" + r.job.Metadata.Name}, task,
		[]string{"--workers-job", r.workersJob(), "--credentials", credentialsPath, "--page"})
	p := r.pod(compCoordinator, args)
	p.mount("job", jobPath, Object{"configMap": Object{"name": JobConfig(r.job.Metadata.Name)}})
	if r.o.EtcdSecret != "" {
		p.args("--etcd-credentials", etcdPath)
		p.mount("etcd", etcdPath, Object{"secret": Object{"secretName": r.o.EtcdSecret, "defaultMode": 0o440}})
	}
	if r.o.Standing || r.o.Publish.Models != "" {
		r.mountData(p) // to see new files, and to check them before it publishes
	}
	request := cmp.Or(r.o.Requests.ControlMemory, controlMemory) + r.o.EvaluationMemory
	p.resources(r.o.Requests.ControlCPU, cmp.Or(r.o.CoordinatorMemory, request), r.o.coordinatorMemory())
	p.sizeScratch(r.o.CoordinatorScratch)
	s := r.statefulSet(compCoordinator, p, set{replicas: r.o.Coordinators})
	if r.o.Repeatable && r.o.Follow != nil { // coordinators read the file when they start
		field(s, "spec", "template", "metadata").(Object)["annotations"] = Object{"fathom.dev/job-file": digest([]byte(r.o.Follow.Text))}
	}
	return s
}

// servers are one set for each pool.
func (r render) servers() []Object {
	var all []Object
	for _, q := range r.pools() {
		p := r.pod(compPS, []string{"ps", "--name", podName, "--listen", fmt.Sprintf(":%d", grpcPort),
			"--advertise", fmt.Sprintf("%s:%d", r.host(compPS, podName), grpcPort), "--data-dir", dataPath,
			"--coordinator", r.coordinators(), "--credentials", credentialsPath})
		p.setFrom("FATHOM_HOST", "spec.nodeName")
		p.setFrom("FATHOM_ZONE", "metadata.labels['"+ZoneLabel+"']")
		request := r.o.Requests.ServerMemory
		if q.Name != "" {
			p.args("--pool", q.Name)
			p.labels, request = r.poolLabels(q.Name), q.Memory
		}
		if len(r.job.Spec.Data.Begun()) > 0 {
			r.mountData(p) // they read the vectors themselves
		}
		p.resources(q.CPU, request, q.Memory)
		p.sizeScratch(r.o.ServerScratch)
		s := r.statefulSet(compPS, p, set{q.Name, q.Servers, q.Storage, q.StorageClass})
		q.place(s["spec"].(Object)["template"].(Object)["spec"].(Object))
		all = append(all, s)
	}
	return all
}

// set is how many pods of a kind there are, with volumes of which size and class;
// no size: without.
type set struct {
	pool           string
	replicas       int
	storage, class string
}

// statefulSet runs pods with names and, if there is a size, volumes that stay.
func (r render) statefulSet(c component, p *pod, s set) Object {
	spec := Object{
		"serviceName":         r.name(c),
		"replicas":            s.replicas,
		"podManagementPolicy": "Parallel", // a quorum needs several at once
		"minReadySeconds":     5,
		"selector":            Object{"matchLabels": p.labels},
		"updateStrategy":      Object{"type": "RollingUpdate"},
	}
	if s.storage != "" {
		p.volumeMounts = append(p.volumeMounts, Object{"name": "data", "mountPath": dataPath})
		claim := Object{"accessModes": []any{"ReadWriteOnce"}, "resources": Object{"requests": Object{"storage": s.storage}}}
		if s.class != "" {
			claim["storageClassName"] = s.class
		}
		// With all that Kubernetes fills in: it compares the list as a whole, and who
		// applies another one than there is takes it over.
		claim["volumeMode"] = "Filesystem"
		spec["volumeClaimTemplates"] = []any{Object{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": Object{"name": "data"},
			"spec": claim, "status": Object{"phase": "Pending"}}}
		spec["persistentVolumeClaimRetentionPolicy"] = Object{"whenDeleted": "Retain", "whenScaled": "Retain"}
	}
	spec["template"] = r.template(c, p, "Always")
	meta := r.meta(r.name(c), c)
	if s.pool != "" {
		meta = r.poolMeta(s.pool)
	}
	return object("apps/v1", "StatefulSet", meta, Object{"spec": spec})
}

// workers are one Indexed Job: a pod that is lost is replaced under its number,
// and one that finds the job at fault ends it all. The coordinator that leads
// changes how many there are (deploy/kube/scale).
func (r render) workers() Object {
	n := r.job.Spec.Cluster.Workers
	p := r.pod(compWorker, []string{"worker", "--name", r.name(compWorker) + "-$(JOB_COMPLETION_INDEX)",
		"--coordinator", r.coordinators(), "--credentials", credentialsPath})
	if !r.o.Standing {
		p.args("--until", r.job.Metadata.Name)
	}
	p.resources(r.o.WorkerCPU, r.o.Requests.WorkerMemory, r.o.WorkerMemory)
	p.sizeScratch(r.o.WorkerScratch)
	r.mountData(p)
	meta := r.meta(r.workersJob(), compWorker)
	template := r.template(compWorker, p, "Never")
	r.schedule(meta, template)
	spec := Object{
		"completionMode": "Indexed",
		// A worker that was lost costs time and nothing else.
		"backoffLimitPerIndex": 20,
		"maxFailedIndexes":     0,
		"podReplacementPolicy": "Failed",
		"podFailurePolicy": Object{"rules": []any{
			Object{"action": "FailJob", "onExitCodes": Object{"containerName": "fathom", "operator": "In", "values": []any{exitInput, exitRetryable}}},
			Object{"action": "Ignore", "onExitCodes": Object{"containerName": "fathom", "operator": "In", "values": []any{exitTerminated}}},
			Object{"action": "Ignore", "onPodConditions": []any{Object{"type": "DisruptionTarget", "status": "True"}}},
		}},
		"template": template,
	}
	if r.o.Repeatable && r.o.Standing { // the next apply would conflict with the coordinator's numbers
		meta["annotations"] = Object{UnsizedAnnotation: "true"}
	} else {
		spec["completions"], spec["parallelism"] = n, n
	}
	return object("batch/v1", "Job", meta, Object{"spec": spec})
}

// schedule gives the workers' Job its scheduler and its queue.
func (r render) schedule(meta, template Object) {
	if r.o.Scheduler != "" {
		template["spec"].(Object)["schedulerName"] = r.o.Scheduler
	}
	switch {
	case r.o.Queue != "" && r.o.Scheduler == volcano:
		// Volcano makes the group of the pods itself, and reads its queue from them.
		template["metadata"].(Object)["annotations"] = Object{"scheduling.volcano.sh/queue-name": r.o.Queue}
	case r.o.Queue != "":
		meta["labels"].(Object)[QueueLabel] = r.o.Queue
	}
}

// mountData gives a pod the volume with the data, if there is one.
func (r render) mountData(p *pod) {
	if r.o.DataClaim != "" {
		p.mount("samples", r.job.Spec.Data.Root, Object{"persistentVolumeClaim": Object{"claimName": r.o.DataClaim, "readOnly": true}})
	}
}

// volcano is the name of the scheduler of that project.
const volcano = "volcano"

// exitInput is the exit status of a process that finds the job or the data at
// fault.
const exitInput = 64

// exitRetryable is that of a worker whose job has failed for another reason. A new worker would only hear the same.
const exitRetryable = 75

// exitTerminated is that of a worker that was told to stop before its job was done:
// no failure, and another one is to come.
const exitTerminated = 143

// pod is a pod being put together.
type pod struct {
	labels       Object // by which its set and others select it
	arguments    []any
	env          []any
	ports        []any
	volumes      []any
	volumeMounts []any
	limits       Object
	scratch      Object // the emptyDir of /tmp
}

func (r render) pod(c component, args []string) *pod {
	p := r.podWithout(c, args)
	name := podName
	if c == compWorker {
		name = r.workersJob() + "-$(JOB_COMPLETION_INDEX)" // what the Job calls the pod's host
	}
	p.args("--advertise-metrics", fmt.Sprintf("%s:%d", r.host(c, name), metricsPort))
	r.mountCredentials(p, c)
	p.mountScratch("tmp")
	return p
}

// podWithout is a pod that has no name of its own in the network, and no credentials yet.
func (r render) podWithout(c component, args []string) *pod {
	p := &pod{labels: r.labels(c)}
	p.setFrom("POD_NAME", "metadata.name")
	if r.o.CASecret != "" && c != compEtcd {
		p.mount("ca", caPath, Object{"secret": Object{"secretName": r.o.CASecret, "defaultMode": 0o440}})
		p.env = append(p.env, Object{"name": "SSL_CERT_DIR", "value": caPath})
	}
	if r.o.EnvSecret != "" && c != compEtcd {
		// Kubernetes updates the files of a secret in a running pod, but not the variables. It is these that report a missing secret.
		p.mount("env", envPath, Object{"secret": Object{"secretName": r.o.EnvSecret, "defaultMode": 0o440, "optional": true}})
		p.env = append(p.env, Object{"name": "FATHOM_ENV_DIR", "value": envPath})
	}
	p.args(append(args, "--metrics", fmt.Sprintf(":%d", r.metricsPortOf(c)))...)
	for _, q := range portsOf(c) {
		p.ports = append(p.ports, Object{"name": q.name, "containerPort": q.number})
	}
	return p
}

// setFrom sets an environment variable to a field of the pod.
func (p *pod) setFrom(name, path string) {
	field := Object{"apiVersion": "v1", "fieldPath": path} // Kubernetes compares it as a whole
	p.env = append(p.env, Object{"name": name, "valueFrom": Object{"fieldRef": field}})
}

func (r render) mountCredentials(p *pod, c component) {
	p.mount("credentials", credentialsPath, Object{"secret": Object{"secretName": r.secret(identity.Role(c)), "defaultMode": 0o440}})
}

// mountScratch gives the pod the only directory in which it can write.
func (p *pod) mountScratch(name string) {
	p.scratch = Object{}
	p.volumes = append(p.volumes, Object{"name": name, "emptyDir": p.scratch})
	p.volumeMounts = append(p.volumeMounts, Object{"name": name, "mountPath": "/tmp"})
}

func (p *pod) args(args ...string) { p.arguments = append(p.arguments, list(args)...) }

func (p *pod) mount(name, path string, source Object) {
	source["name"] = name
	p.volumes = append(p.volumes, source)
	p.volumeMounts = append(p.volumeMounts, Object{"name": name, "mountPath": path, "readOnly": true})
}

func (r render) template(c component, p *pod, restart string) Object {
	probe := func(path string, failures, period int) Object {
		return Object{"httpGet": Object{"path": path, "port": "metrics", "scheme": "HTTPS"},
			"failureThreshold": failures, "periodSeconds": period, "timeoutSeconds": 5}
	}
	container := Object{
		"name": "fathom", "image": r.o.Image, "args": p.arguments, "env": p.env, "ports": p.ports,
		"resources": p.limits, "volumeMounts": p.volumeMounts,
		"securityContext": Object{"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
			"capabilities": Object{"drop": []any{"ALL"}}},
		"terminationMessagePolicy": "FallbackToLogsOnError",
		// A big snapshot takes its time; afterwards only a process that hangs is
		// restarted, never one that waits for others.
		"startupProbe":  probe("/healthz", 180, 5),
		"livenessProbe": probe("/healthz", 6, 10),
	}
	if r.o.EnvSecret != "" && c != compEtcd {
		container["envFrom"] = []any{Object{"secretRef": Object{"name": r.o.EnvSecret}}}
	}
	// Asked sooner, a process that begins is an event of type Warning.
	container["startupProbe"].(Object)["initialDelaySeconds"] = 3
	spec := Object{
		"serviceAccountName":            r.name(c),
		"automountServiceAccountToken":  c == compCoordinator, // it keeps the workers' Job
		"enableServiceLinks":            false,
		"restartPolicy":                 restart,
		"terminationGracePeriodSeconds": 60,
		"securityContext": Object{"runAsNonRoot": true, "runAsUser": user, "runAsGroup": user, "fsGroup": user,
			"fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": Object{"type": "RuntimeDefault"}},
		"containers": []any{container},
		"volumes":    p.volumes,
	}
	if c == compWorker {
		spec["subdomain"] = r.name(c) // a StatefulSet sets it by itself
	} else {
		container["readinessProbe"] = probe("/readyz", 3, 5)
		// Others must stop sending before the process stops taking.
		container["lifecycle"] = Object{"preStop": Object{"sleep": Object{"seconds": 2}}}
		spec["affinity"] = p.apart()
	}
	labels := Object{}
	for key, value := range r.o.Labels {
		labels[key] = value
	}
	maps.Copy(labels, p.labels)
	return Object{"metadata": Object{"labels": labels}, "spec": spec}
}

// apart asks the scheduler to keep the pods of a set on different hosts, and in different
// zones. Topology spread constraints would be ignored altogether on nodes that lack one of
// the labels. A hard rule would leave pods pending for ever: on a small cluster, after the
// loss of a node, or where local volumes tie two of them to one host.
func (p *pod) apart() Object {
	term := func(weight int, key string) Object {
		return Object{"weight": weight, "podAffinityTerm": Object{"topologyKey": key, "labelSelector": Object{"matchLabels": p.labels}}}
	}
	return Object{"podAntiAffinity": Object{"preferredDuringSchedulingIgnoredDuringExecution": []any{
		term(100, "kubernetes.io/hostname"), term(80, ZoneLabel)}}}
}
