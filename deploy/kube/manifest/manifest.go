// Package manifest renders a job as the Kubernetes objects that run its
// cluster. It is pure: the same job and options give the same text, so that it
// can be kept in a repository and compared.
//
// The objects are plain maps: types would bring their zero values along, which
// show as changes of fields that nobody set. The tests decode them strictly
// into the types all the same.
package manifest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
)

// Object is one Kubernetes object, in the shape of its JSON.
type Object map[string]any

// Options are what the objects need besides the job.
type Options struct {
	// Namespace of all objects; default "default".
	Namespace string
	// Image is what every container runs, with a tag or digest; required.
	Image string
	// StorageClass of the volumes; empty: the cluster's default.
	StorageClass string
	// ServerStorage and EtcdStorage are the sizes of a volume, such as 20Gi.
	ServerStorage, EtcdStorage string
	// DataClaim is a claim with the data, mounted read-only at the job's
	// data.root; empty: the data are generated, or in the image.
	DataClaim string
	// EnvSecret is a secret whose keys are environment variables of all that read and
	// write the job's data and checkpoints, such as AWS_ACCESS_KEY_ID; empty: none.
	EnvSecret string
	// CASecret is a secret with certificates of authorities that these trust, beside
	// the public ones; empty: none.
	CASecret string
	// Etcd are https URLs of an existing etcd, EtcdSecret the secret of the
	// credentials towards it; none: three members are rendered.
	Etcd       []string
	EtcdSecret string
	// Coordinators is how many coordinators stand for election; default 2.
	Coordinators int
	// Issuer is the cert-manager issuer that signs the certificates: NAME of the
	// namespace, ClusterIssuer/NAME, or KIND.GROUP/NAME of an external one; empty:
	// the secrets exist (Secrets lists them).
	Issuer string
	// Secrets name secrets that exist, by role: coordinator, ps, worker, etcd,
	// admin or viewer. Roles that are not there have the names that Secrets gives.
	Secrets map[string]string
	// Standing clusters take further jobs: the workers go when a job is over and
	// come back with the next one, instead of ending with this one.
	Standing bool
	// Follow is what a standing cluster follows instead of training the job once; nil: nothing.
	Follow *Follow
	// Publish is where the model goes when the job is trained once.
	Publish Publish
	// Queue is a queue for the workers: of Volcano if that is the Scheduler, else
	// of Kueue; empty: none.
	Queue string
	// Scheduler places the workers' pods, such as volcano; empty: the cluster's.
	Scheduler string
	// Monitor adds a PodMonitor, for clusters that have the kind.
	Monitor bool
	// PageHost is the name at which an Ingress leads to the coordinators' page; empty: there is none.
	// PageAnnotations are the Ingress's, for its controller.
	PageHost        string
	PageAnnotations map[string]string
	// Pools are servers apart from the others, which are spec.cluster.ps less all
	// that are in pools.
	Pools []Pool
	// ServerMemory and WorkerMemory are the limits, in bytes; they are requested
	// unless Requests has less.
	ServerMemory, WorkerMemory int64
	// CoordinatorMemory is a coordinator's limit, in bytes; 0: the usual one, and EvaluationMemory more.
	CoordinatorMemory, EvaluationMemory int64
	// CoordinatorScratch, ServerScratch and WorkerScratch are the sizes of their temporary directories.
	CoordinatorScratch, ServerScratch, WorkerScratch Scratch
	// ServerCPU and WorkerCPU are requested, in thousandths; default 2000.
	ServerCPU, WorkerCPU int
	Requests             Requests
	// ReplaceLostNodes gives the coordinators the rights to delete the pods and volume
	// claims that a lost node leaves behind.
	ReplaceLostNodes bool
	// OnePod runs a coordinator, a server and a worker in the pod of the workers' Job, without volumes. The job must have
	// one of each, and a place for its checkpoints.
	OnePod bool
	// Labels are added to all pods.
	Labels map[string]string
	// Patches are merged into the objects, in their order.
	Patches []Patch
	// Repeatable objects can be applied over earlier ones by a tool that knows nothing of fathom. The pods of a Job
	// cannot change, so the workers' Job is named after their content, and the coordinators delete its predecessors.
	Repeatable bool
}

// ErrOptions is what every error about Options is.
var ErrOptions = errors.New("kubernetes options")

func (o Options) withDefaults() Options {
	o.Namespace = cmp.Or(o.Namespace, "default")
	o.ServerStorage = cmp.Or(o.ServerStorage, "20Gi")
	o.EtcdStorage = cmp.Or(o.EtcdStorage, "2Gi")
	o.Coordinators = cmp.Or(o.Coordinators, 2)
	o.ServerCPU = cmp.Or(o.ServerCPU, 2000)
	o.WorkerCPU = cmp.Or(o.WorkerCPU, 2000)
	o.Requests.ControlCPU = cmp.Or(o.Requests.ControlCPU, 500)
	o.Standing = o.Standing || o.Follow != nil
	o.Pools = slices.Clone(o.Pools)
	for i := range o.Pools {
		p := &o.Pools[i]
		p.Storage, p.StorageClass = cmp.Or(p.Storage, o.ServerStorage), cmp.Or(p.StorageClass, o.StorageClass)
		p.CPU, p.Memory = cmp.Or(p.CPU, o.ServerCPU), cmp.Or(p.Memory, o.ServerMemory)
	}
	return o
}

func (o Options) validate() error {
	switch {
	case o.Image == "":
		return fmt.Errorf("%w: an image is needed: --image REGISTRY/NAME:TAG (make image builds one)", ErrOptions)
	case !pinned(o.Image):
		return fmt.Errorf("%w: image %s must have a tag other than latest, or a digest", ErrOptions, o.Image)
	case o.Coordinators < 0 || o.Coordinators > 7:
		return fmt.Errorf("%w: %d coordinators, want 1 to 7", ErrOptions, o.Coordinators)
	case o.ReplaceLostNodes && o.Coordinators < 2:
		return fmt.Errorf("%w: replacing lost nodes needs at least 2 coordinators, because a single one may be lost with its node", ErrOptions)
	case len(o.Etcd) > 0 && o.EtcdSecret == "":
		return fmt.Errorf("%w: an existing etcd needs the secret with the credentials for it", ErrOptions)
	case o.ServerMemory <= 0 || o.WorkerMemory <= 0:
		return fmt.Errorf("%w: the memory of servers and workers is needed", ErrOptions)
	}
	for _, role := range slices.Sorted(maps.Keys(o.Secrets)) {
		if !identity.Role(role).Valid() {
			return fmt.Errorf("%w: a secret for %q: the roles are %v", ErrOptions, role, identity.Roles())
		}
		if o.Secrets[role] == "" {
			return fmt.Errorf("%w: the secret of %s has no name", ErrOptions, role)
		}
	}
	if kind, name, found := strings.Cut(o.Issuer, "/"); found && (kind == "" || name == "" || strings.Contains(name, "/")) {
		return fmt.Errorf("%w: issuer %s: want NAME, ClusterIssuer/NAME or KIND.GROUP/NAME", ErrOptions, o.Issuer)
	}
	for _, u := range o.Etcd {
		if !strings.HasPrefix(u, "https://") {
			return fmt.Errorf("%w: etcd %s: want an https URL", ErrOptions, u)
		}
	}
	return o.checkPage()
}

// pinned reports whether an image names one content, or at least one version.
func pinned(image string) bool {
	_, name := path.Split(image)
	if strings.Contains(name, "@sha256:") {
		return true
	}
	_, tag, tagged := strings.Cut(name, ":")
	return tagged && tag != "" && tag != "latest"
}

// setNameMax is the longest name of a StatefulSet: with a dash and ten letters
// more its pods carry it as a label of at most 63.
const setNameMax = 52

// render is a job being rendered.
type render struct {
	job      *job.Job
	o        Options
	revision string // ends the name of the workers' Job
}

// Render returns the objects in the order in which they should be applied.
func Render(j *job.Job, o Options) ([]Object, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	if err := j.Validate(); err != nil {
		return nil, err
	}
	r := render{job: j, o: o}
	for _, set := range append([]string{r.name(compCoordinator)}, r.poolSets()...) {
		if len(set) > setNameMax {
			return nil, fmt.Errorf("%w: a set of pods would have the name %s with %d letters, at most %d are possible: give the job or the pool a shorter name", ErrOptions, set, len(set), setNameMax)
		}
	}
	if err := r.checkPools(); err != nil {
		return nil, err
	}
	if root := j.Spec.Data.Root; o.DataClaim != "" && (root == "" || strings.Contains(root, "://")) {
		return nil, fmt.Errorf("%w: the claim %s cannot be mounted: the job has no directory with files (spec.data.root); generated data, and those of an object store, need no claim", ErrOptions, o.DataClaim)
	}
	if o.OnePod && o.Repeatable {
		return nil, fmt.Errorf("%w: the pod of a Job cannot be changed by kubectl apply, so one pod needs fathom launch or the operator", ErrOptions)
	}
	if o.OnePod {
		return r.onePod()
	}
	if o.Repeatable {
		var err error
		if r.revision, err = r.workersRevision(); err != nil {
			return nil, err
		}
	}
	var all []Object
	all = append(all, r.accounts()...)
	all = append(all, r.rights()...)
	all = append(all, r.configMap())
	all = append(all, r.certificates(Secrets(j.Metadata.Name, o))...)
	all = append(all, r.services()...)
	all = append(all, r.page()...)
	all = append(all, r.budgets()...)
	all = append(all, r.policies()...)
	if len(o.Etcd) == 0 {
		all = append(all, r.etcd())
	}
	all = append(all, r.coordinator())
	all = append(all, r.servers()...)
	all = append(all, r.workers())
	if o.Monitor {
		all = append(all, r.monitor())
	}
	return o.patched(all)
}

// YAML returns the objects as one stream of documents.
func YAML(objects []Object) ([]byte, error) {
	var b bytes.Buffer
	for _, o := range objects {
		text, err := yaml.Marshal(o)
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", o.Name(), err)
		}
		b.WriteString("---\n")
		b.Write(text)
	}
	return b.Bytes(), nil
}

// Name is the object in messages and tables, as kubectl names it.
func (o Object) Name() string {
	meta, _ := o["metadata"].(Object)
	return NameOf(fmt.Sprint(o["apiVersion"]), fmt.Sprint(o["kind"]), fmt.Sprint(meta["name"]))
}

// NameOf is the name of an object of a version and kind, such as
// statefulset.apps/quickstart-ps.
func NameOf(version, kind, name string) string {
	kind = strings.ToLower(kind)
	if group, _, grouped := strings.Cut(version, "/"); grouped {
		kind += "." + group
	}
	return kind + "/" + name
}

// DigitService names a Service whose name begins with a digit, which Kubernetes
// refuses before 1.36; empty: there is none.
func DigitService(objects []Object) string {
	for _, o := range objects {
		if _, name, _ := strings.Cut(o.Name(), "/"); o["kind"] == "Service" && name[0] >= '0' && name[0] <= '9' {
			return o.Name()
		}
	}
	return ""
}

// component is one of the kinds of pods.
type component string

const (
	compEtcd        component = "etcd"
	compCoordinator component = "coordinator"
	compPS          component = "ps"
	compWorker      component = "worker"
	compServe       component = "serve" // has no job: see Serving
)

// components returns those that are rendered.
func (r render) components() []component {
	all := []component{compCoordinator, compPS, compWorker}
	if len(r.o.Etcd) == 0 && !r.o.OnePod {
		all = append([]component{compEtcd}, all...)
	}
	return all
}

// name of the objects of a component.
func (r render) name(c component) string { return r.job.Metadata.Name + "-" + string(c) }

// host is the name at which a component's pod is dialled; pod may be "*".
func (r render) host(c component, pod string) string {
	return pod + "." + r.name(c) + "." + r.o.Namespace + ".svc"
}

// labels select a component's pods.
func (r render) labels(c component) Object {
	return Object{
		"app.kubernetes.io/name":      "fathom",
		"app.kubernetes.io/instance":  r.job.Metadata.Name,
		"app.kubernetes.io/component": string(c),
	}
}

// meta returns the metadata of an object of a component, or of the job's when c
// is empty.
func (r render) meta(name string, c component) Object {
	labels := r.labels(c)
	labels["app.kubernetes.io/managed-by"] = "fathom"
	if c == "" {
		delete(labels, "app.kubernetes.io/component")
	}
	return Object{"name": name, "namespace": r.o.Namespace, "labels": labels}
}

func object(version, kind string, meta Object, fields Object) Object {
	o := Object{"apiVersion": version, "kind": kind, "metadata": meta}
	maps.Copy(o, fields)
	return o
}
