package job

import (
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Resource is the part of a job file that only matters on Kubernetes. It is no part of the Job, and so never reaches a
// model, a checkpoint or a digest.
type Resource struct {
	Metadata struct {
		Namespace   string            `json:"namespace"`
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
	Spec struct {
		Launch Launch `json:"launch"`
	} `json:"spec"`
}

// Size returns what the launch is told of the data.
func (l *Launch) Size() Size { return Size{Records: l.TrainRows, IDs: l.Rows, Waiting: l.Waiting} }

// Launch says how a job runs on Kubernetes. A zero value is left out.
type Launch struct {
	// These stand for the flags of fathom launch that have their names.
	Image              string            `json:"image,omitempty"`
	Publish            string            `json:"publish,omitempty"`
	KeepModels         int               `json:"keep_models,omitempty"`
	ForcePublish       bool              `json:"force_publish,omitempty"`
	Follow             bool              `json:"follow,omitempty"`
	NewOnly            bool              `json:"new_only,omitempty"`
	EnvSecret          string            `json:"env_secret,omitempty"`
	CASecret           string            `json:"ca_secret,omitempty"`
	DataClaim          string            `json:"data_claim,omitempty"`
	Rows               int64             `json:"rows,omitempty"`
	Waiting            int64             `json:"waiting,omitempty"`
	TrainRows          int64             `json:"train_rows,omitempty"`
	ServerCPU          int               `json:"server_cpu,omitempty"`
	ServerMemory       int               `json:"server_memory,omitempty"`
	ServerScratch      int               `json:"server_scratch,omitempty"`
	ServerStorage      string            `json:"server_storage,omitempty"`
	WorkerCPU          int               `json:"worker_cpu,omitempty"`
	WorkerMemory       int               `json:"worker_memory,omitempty"`
	WorkerScratch      int               `json:"worker_scratch,omitempty"`
	Coordinators       int               `json:"coordinators,omitempty"`
	CoordinatorMemory  int               `json:"coordinator_memory,omitempty"`
	CoordinatorScratch int               `json:"coordinator_scratch,omitempty"`
	StorageClass       string            `json:"storage_class,omitempty"`
	Pool               []string          `json:"pool,omitempty"`
	Etcd               []string          `json:"etcd,omitempty"`
	EtcdSecret         string            `json:"etcd_secret,omitempty"`
	EtcdStorage        string            `json:"etcd_storage,omitempty"`
	Issuer             string            `json:"issuer,omitempty"`
	Secret             map[string]string `json:"secret,omitempty"`
	Queue              string            `json:"queue,omitempty"`
	Scheduler          string            `json:"scheduler,omitempty"`
	PageHost           string            `json:"page_host,omitempty"`
	PageAnnotation     map[string]string `json:"page_annotation,omitempty"`
	ReplaceLostNodes   bool              `json:"replace_lost_nodes,omitempty"`
	Layout             string            `json:"layout,omitempty"`
	// Patch has the documents themselves, where the flag names files.
	Patch []map[string]any `json:"patch,omitempty"`

	// Only the operator obeys these.
	Suspend             bool   `json:"suspend,omitempty"`
	DeadlineMinutes     int    `json:"deadline_minutes,omitempty"`
	RecoverAfterMinutes int    `json:"recover_after_minutes,omitempty"`
	KeepCluster         bool   `json:"keep_cluster,omitempty"`
	Schedule            string `json:"schedule,omitempty"`
	Serve               *Serve `json:"serve,omitempty"`
}

// Serve says how the operator runs inference servers for a job's model store. The settings stand for the flags of fathom
// manifest serve that have their names.
type Serve struct {
	Least          int      `json:"least,omitempty"`
	Most           int      `json:"most,omitempty"`
	CPU            int      `json:"cpu,omitempty"`
	Memory         int      `json:"memory,omitempty"`
	TableCacheSize int      `json:"table_cache_size,omitempty"`
	Plain          bool     `json:"plain,omitempty"`
	AllowNamespace []string `json:"allow_namespace,omitempty"`
	Catalog        string   `json:"catalog,omitempty"`
	Events         string   `json:"events,omitempty"`
	EventsRedis    string   `json:"events_redis,omitempty"`
	EventsFlush    int      `json:"events_flush_seconds,omitempty"`
	Split          []string `json:"split,omitempty"`
	SplitBy        string   `json:"split_by,omitempty"`
	LogRequests    string   `json:"log_requests,omitempty"`
	LogSample      float64  `json:"log_sample,omitempty"`
}

const (
	amountMax = 1 << 20 // of GiB, minutes and thousandths of a CPU
	bySize    = "by the size of the job"
)

var resourceRules = map[string]rule{
	"metadata.namespace":   means("The Kubernetes namespace of the job.").byDefault("that of the command"),
	"metadata.labels":      means("The labels of the TrainingJob resource. Its pods get them too, except those that deployment tools and queues set."),
	"metadata.annotations": means("The annotations of the TrainingJob resource."),

	"spec.launch":                            means("How the job runs [on Kubernetes](kubernetes.md). Most settings stand for the flags of `fathom launch` and `fathom manifest` that have their names, and a flag overrides its setting. The operator takes omitted settings from its chart. `fathom run` ignores this section."),
	"spec.launch.image":                      means("The image of all containers, with a tag or a digest."),
	"spec.launch.publish":                    means("The URL of the model store to publish to.").byDefault("the model stays on the parameter servers"),
	"spec.launch.keep_models":                means("The number of models to keep in the model store.").in(0, amountMax).byDefault("`7` with `follow`, else all"),
	"spec.launch.force_publish":              means("Publishes the model even if it fails the [publishing gate](publishing-gate.md)."),
	"spec.launch.follow":                     means("Trains on every new file that matches `spec.data.train`, and publishes a model after each."),
	"spec.launch.new_only":                   means("With `follow`, skips the files that exist at the start."),
	"spec.launch.env_secret":                 means("A secret whose keys become environment variables of the pods, such as the keys of a bucket."),
	"spec.launch.ca_secret":                  means("A secret with the certificates of a private authority to trust, such as that of your object store."),
	"spec.launch.data_claim":                 means("A volume claim with the data, which is mounted at `spec.data.root`."),
	"spec.launch.rows":                       means("The expected number of embedding rows, from which shards, memory and volumes are planned. `fathom data inspect` counts them.").in(0, rowsMax),
	"spec.launch.waiting":                    means("The expected number of values that `min_count` leaves without a row. `fathom data inspect` counts them too.").in(0, rowsMax),
	"spec.launch.train_rows":                 means("The expected number of training records, or with `follow` those of one file.").in(0, rowsMax).byDefault("five times `rows`"),
	"spec.launch.server_cpu":                 means("The CPU request of a parameter server, in thousandths of a processor.").in(0, amountMax).byDefault(bySize),
	"spec.launch.server_memory":              means("The memory of a parameter server, in GiB.").in(0, amountMax).byDefault(bySize),
	"spec.launch.server_scratch":             means("The temporary space of a parameter server, in GiB.").in(0, amountMax).byDefault(bySize),
	"spec.launch.server_storage":             means("The size of a parameter server's volume, such as `20Gi`.").byDefault(bySize),
	"spec.launch.worker_cpu":                 means("The CPU request of a worker, in thousandths of a processor.").in(0, amountMax).byDefault(bySize),
	"spec.launch.worker_memory":              means("The memory of a worker, in GiB.").in(0, amountMax).byDefault("`4`"),
	"spec.launch.worker_scratch":             means("The temporary space of a worker, in GiB.").in(0, amountMax).byDefault(bySize),
	"spec.launch.coordinators":               means("The number of coordinators, of which one leads.").in(0, 7).byDefault("`2`"),
	"spec.launch.coordinator_memory":         means("The memory of a coordinator, in GiB.").in(0, amountMax).byDefault(bySize),
	"spec.launch.coordinator_scratch":        means("The temporary space of a coordinator, in GiB.").in(0, amountMax).byDefault(bySize),
	"spec.launch.storage_class":              means("The storage class of the volumes.").byDefault("the cluster's"),
	"spec.launch.pool":                       means("[Pools of parameter servers](kubernetes.md#pools-of-servers), such as `fast=3,storage-class=nvme`."),
	"spec.launch.etcd":                       means("The HTTPS URLs of an existing etcd.").byDefault("the job gets its own"),
	"spec.launch.etcd_secret":                means("A secret with the credentials for the existing etcd."),
	"spec.launch.etcd_storage":               means("The size of an etcd member's volume.").byDefault("`2Gi`"),
	"spec.launch.issuer":                     means("The cert-manager issuer that signs the [certificates](kubernetes.md#certificates)."),
	"spec.launch.secret":                     means("Existing secrets with certificates, by role."),
	"spec.launch.queue":                      means("The workers' queue in Kueue, or in Volcano if that is the scheduler."),
	"spec.launch.scheduler":                  means("The scheduler of the workers' pods.").byDefault("the cluster's"),
	"spec.launch.page_host":                  means("The host name of an Ingress for the training page."),
	"spec.launch.page_annotation":            means("The annotations of that Ingress."),
	"spec.launch.replace_lost_nodes":         means("Lets the coordinators replace the pods and volumes of a [lost node](kubernetes.md#without-a-person)."),
	"spec.launch.patch":                      means("[Patches](kubernetes.md#fit-it-to-your-cluster) for the pods and other objects. Those of `--patch` are applied after these."),
	"spec.launch.layout":                     means("`cluster`, `pod` for [one pod without volumes](kubernetes.md#one-pod-for-a-small-job), or `auto` for one pod if the job is small.").byDefault("`auto` with the operator, else `cluster`"),
	"spec.launch.schedule":                   means("Has the operator [train the job again](operator.md#the-next-version) at the times of a cron expression, such as `0 3 * * *` for 03:00 UTC.").byDefault("only after an edit"),
	"spec.launch.serve":                      means("Has the operator run [inference servers](operator.md#serving) for the model store. `serve: {}` takes all defaults.").byDefault("no servers"),
	"spec.launch.serve.least":                means("The minimum number of inference servers.").in(0, amountMax).byDefault("`2`"),
	"spec.launch.serve.most":                 means("The maximum number that the autoscaler may start.").in(0, amountMax).byDefault("`10`, or `least`"),
	"spec.launch.serve.cpu":                  means("The CPU request of an inference server, in thousandths of a processor.").in(0, amountMax).byDefault(bySize),
	"spec.launch.serve.memory":               means("The memory of an inference server, in GiB. It must hold two models during an update.").in(0, amountMax).byDefault(bySize),
	"spec.launch.serve.table_cache_size":     means("Keeps the embedding tables on the node's disk, and requests this many GiB of it.").in(0, amountMax).byDefault("they are in memory"),
	"spec.launch.serve.plain":                means("Serves without TLS and authentication, for use behind an ingress or a service mesh."),
	"spec.launch.serve.allow_namespace":      means("Other namespaces whose pods may send requests."),
	"spec.launch.serve.catalog":              means("The URL of [the catalog of items](shop.md#the-catalog). It is read again when it changes."),
	"spec.launch.serve.events":               means("The URL of the folder in which the servers keep the [events](shop.md) or the [feedback](feedback.md) that they are sent."),
	"spec.launch.serve.events_redis":         means("The URL of a Redis or Valkey server that passes events among the servers at once."),
	"spec.launch.serve.events_flush_seconds": means("The time between two files of events or lists.").in(0, 3600).byDefault("`5`"),
	"spec.launch.serve.split":                means("[Shares the users](shop.md#comparing-versions) among labels or versions, such as `[stable=90, current=10]`."),
	"spec.launch.serve.split_by":             means("The column with the user's id, for `split`."),
	"spec.launch.serve.log_requests":         means("The URL to which the servers write a sample of the requests and lists."),
	"spec.launch.serve.log_sample":           means("The share of the requests that is logged.").in(0, 1).byDefault("`0.01`"),
	"spec.launch.suspend":                    means("Has the operator stop the workers. The parameter servers keep what was trained."),
	"spec.launch.deadline_minutes":           means("Has the operator fail the job and remove its pods this long after it was started or last resumed.").in(0, amountMax).byDefault("no deadline"),
	"spec.launch.recover_after_minutes":      means("Lets the operator delete the volumes and continue from the newest checkpoint once a [majority has been lost](kubernetes.md#when-a-majority-is-lost) for this long.").in(0, amountMax).byDefault("never"),
	"spec.launch.keep_cluster":               means("Has the operator keep the pods and volumes after the model is published."),
}

// ParseResource is Parse for the Resource of a job file. It does not check the rest.
func ParseResource(file string, text []byte, sets []string) (*Resource, error) {
	d, root, err := newDecoder(file, text, sets)
	if err != nil {
		return nil, err
	}
	r := d.resource(root)
	if len(d.faults) > 0 {
		return nil, d.sorted()
	}
	return r, nil
}

// WithoutResource returns the text of a job file without its Resource, so that a follower sees no change when only that is edited.
func WithoutResource(file string, text []byte) ([]byte, error) {
	root, err := parseTree(file, text)
	if err != nil || len(cutResource(root).Content) == 0 {
		return text, err
	}
	return writeTree(root)
}

// resource takes the Resource out of a file's tree, and checks it.
func (d *decoder) resource(root *yaml.Node) *Resource {
	var r Resource
	d.decode(cutResource(root), reflect.ValueOf(&r).Elem(), "")
	var c checker
	c.ranges(&r)
	for _, f := range c.faults {
		d.add(f)
	}
	return &r
}

// cutResource moves the settings of a Resource into a tree of their own.
func cutResource(root *yaml.Node) *yaml.Node {
	cut := &yaml.Node{Kind: yaml.MappingNode}
	if root.Kind != yaml.MappingNode {
		return cut
	}
	for section := range slices.Chunk(root.Content, 2) {
		name, settings := section[0], section[1]
		m, known := memberNamed(reflect.TypeFor[Resource](), name.Value)
		if !known || settings.Kind != yaml.MappingNode {
			continue
		}
		var moved, kept []*yaml.Node
		for setting := range slices.Chunk(settings.Content, 2) {
			if _, ours := memberNamed(m.typ, setting[0].Value); ours {
				moved = append(moved, setting...)
			} else {
				kept = append(kept, setting...)
			}
		}
		if settings.Content = kept; moved != nil {
			cut.Content = append(cut.Content, name, &yaml.Node{Kind: yaml.MappingNode, Content: moved})
		}
	}
	return cut
}

// fileMembers are the members that a job file may have at a path: those of the Job's type there, and of the Resource.
func fileMembers(t reflect.Type, path string) []member {
	if m, shared := memberNamed(reflect.TypeFor[Resource](), path); shared {
		return slices.Concat(members(t), members(m.typ))
	}
	return members(t)
}
