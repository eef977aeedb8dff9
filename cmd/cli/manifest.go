package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/manifest"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

const gib = 1 << 30

// manifestFlags say what the objects need besides the job.
type manifestFlags struct {
	o                                                manifest.Options
	rows, records                                    int64
	server, worker, coordinator                      int64 // GiB
	serverScratch, workerScratch, coordinatorScratch int64 // GiB
	// volumes are the sizes of the servers' volumes that there are, by pool.
	volumes map[string]string
	pools   []string
	site    siteFlags
}

func (f *manifestFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.o.Image, "image", "", "image of all containers, with a tag or digest")
	flags.StringVar(&f.o.StorageClass, "storage-class", "", "storage class of the volumes (default the cluster's)")
	flags.StringVar(&f.o.ServerStorage, "server-storage", "", "size of a server's volume: its logs and snapshots (default what --rows or the generated data need, at least 20Gi)")
	flags.StringVar(&f.o.EtcdStorage, "etcd-storage", "2Gi", "size of an etcd member's volume")
	flags.StringVar(&f.o.DataClaim, "data-claim", "", "volume claim with the data, mounted at the job's data.root")
	flags.StringVar(&f.o.EnvSecret, "env-secret", "", "secret whose keys are environment variables of the pods, such as AWS_ACCESS_KEY_ID for data and checkpoints in a store")
	flags.StringSliceVar(&f.o.Etcd, "etcd", nil, "https URLs of an existing etcd (default three members of its own)")
	flags.StringVar(&f.o.EtcdSecret, "etcd-secret", "", "secret with the credentials for that etcd")
	flags.IntVar(&f.o.Coordinators, "coordinators", 2, "number of coordinators; one leads and the others stand by")
	flags.StringVar(&f.o.Issuer, "issuer", "", "cert-manager issuer that signs the certificates: NAME, ClusterIssuer/NAME or KIND.GROUP/NAME")
	flags.StringToStringVar(&f.o.Secrets, "secret", nil, "existing secret of a role, such as ps=NAME (repeatable)")
	flags.BoolVar(&f.o.Standing, "standing", false, "keep the cluster for further jobs; workers stop after each job and start with the next")
	flags.StringVar(&f.o.Queue, "queue", "", "queue of the workers: Kueue's, or Volcano's with --scheduler volcano")
	flags.StringVar(&f.o.PageHost, "page-host", "", "host name of an Ingress for the training page, which viewers and admins may open (default no Ingress)")
	flags.StringToStringVar(&f.o.PageAnnotations, "page-annotation", nil, "annotation for the Ingress of --page-host, KEY=VALUE (repeatable)")
	flags.StringVar(&f.o.Scheduler, "scheduler", "", "scheduler of the workers' pods, such as volcano (default the cluster's)")
	flags.Int64Var(&f.rows, "rows", 0, "expected number of embedding rows, to plan shards, memory and volumes")
	flags.Int64Var(&f.records, "train-rows", 0, "expected number of training records, with --follow of one file, to plan the coordinators (default five times --rows)")
	flags.Int64Var(&f.server, "server-memory", 0, "memory of a server in GiB (default what --rows or the generated data need, and a fifth more)")
	flags.StringArrayVar(&f.pools, "pool", nil, "pool of servers with settings of their own, counted in spec.cluster.ps (repeatable): "+poolUsage)
	flags.Int64Var(&f.worker, "worker-memory", 0, "memory of a worker in GiB (default a limit of 4, of which a small model requests less)")
	flags.Int64Var(&f.coordinator, "coordinator-memory", 0, "memory of a coordinator in GiB (default 0.5, or 1 if it publishes, and more for large evaluations)")
	flags.Int64Var(&f.coordinatorScratch, "coordinator-scratch", 0, "temporary space of a coordinator in GiB, requested and enforced (default a request of what evaluations need)")
	flags.Int64Var(&f.serverScratch, "server-scratch", 0, "temporary space of a server in GiB, requested and enforced (default a request of what the export of --publish needs)")
	flags.Int64Var(&f.workerScratch, "worker-scratch", 0, "temporary space of a worker in GiB, requested and enforced (default a request of what the exports of --follow need)")
	flags.IntVar(&f.o.ServerCPU, "server-cpu", 0, "CPU request of a server, in thousandths of a processor (default 250 to 2000, by the size of the model)")
	flags.IntVar(&f.o.WorkerCPU, "worker-cpu", 0, "CPU request of a worker, in thousandths of a processor (default 250 to 2000, by the size of the model)")
	flags.BoolVar(&f.o.ReplaceLostNodes, "replace-lost-nodes", false, "let the coordinators delete the pods and volume claims of a lost node, so that they are made again elsewhere")
	f.site.add(cmd, &f.o.CASecret)
}

// render plans the memory and returns the objects.
func (f *manifestFlags) render(j *job.Job) ([]manifest.Object, error) {
	if err := f.planPools(j); err != nil {
		return nil, err
	}
	o, err := f.sized(j)
	if err != nil {
		return nil, err
	}
	if o.Patches, err = f.site.patches(); err != nil {
		return nil, err
	}
	objects, err := manifest.Render(j, o)
	if err != nil {
		return nil, fault.Input(err)
	}
	return objects, nil
}

func (a *app) newManifest() *cobra.Command {
	var (
		f           manifestFlags
		flags       jobFlags
		secretsOnly bool
	)
	cmd := &cobra.Command{
		Use:   "manifest JOB.yaml --image IMAGE",
		Short: "Print the Kubernetes objects that run a job's cluster",
		Long: `Print the Kubernetes objects that run a job's cluster.

  fathom manifest job.yaml --image registry.example/fathom:v1 --namespace ml | kubectl apply --server-side -f -

The same job and flags print the same text. The certificates are expected in
secrets, which --secrets lists, or are asked of a cert-manager issuer
(--issuer). The coordinator submits the job; the workers end with it.
fathom launch applies the objects itself.

The command can be repeated, also with a new image. The workers' Job then gets a
new name, and the coordinators delete the old one.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := a.readWithFlags(cmd, args[0], &flags, &f.site)
			if err != nil {
				return err
			}
			_, j, err := a.jobForPods(cmd, args[0], text, &flags, &f)
			if err != nil {
				return err
			}
			f.o.Repeatable = true
			if secretsOnly {
				return a.printSecrets(j.Metadata.Name, f.o.Namespace, manifest.Secrets(j.Metadata.Name, f.o))
			}
			objects, err := f.render(j)
			if err != nil {
				return err
			}
			a.warnOfIdle(j, f.records)
			if service := manifest.DigitService(objects); service != "" {
				fmt.Fprintf(a.err, "%s: Kubernetes before 1.36 wants a letter at the beginning of a Service's name; --set metadata.name=NAME gives the job another one\n", service)
			}
			return a.printObjects(objects)
		},
	}
	flags.addForPods(cmd)
	f.add(cmd)
	cmd.Flags().StringVarP(&f.o.Namespace, "namespace", "n", "default", "namespace of all objects")
	cmd.Flags().BoolVar(&f.o.Monitor, "pod-monitor", false, "add a PodMonitor, for the Prometheus operator")
	cmd.Flags().BoolVar(&secretsOnly, "secrets", false, "list the secrets that must exist and how to make them, instead of the objects")
	cmd.AddCommand(a.newManifestServe())
	return cmd
}

// printObjects writes the objects as YAML.
func (a *app) printObjects(objects []manifest.Object) error {
	text, err := manifest.YAML(objects)
	if err != nil {
		return err
	}
	_, err = a.out.Write(text)
	return err
}

// serverMemory plans the memory of each of some servers that have some of the
// shards: what they want, or need and a fifth more, in whole GiB; or what is given by
// a flag, if the rows that are known fit in.
func serverMemory(j *job.Job, shards, servers int, rows, given int64, flag string) (int64, error) {
	count, known, err := j.RowsMax(rows)
	if err != nil {
		return 0, err
	}
	if !known && rows <= 0 {
		if given > 0 {
			return given, nil
		}
		return 0, fault.Input(errors.New("how much memory do the servers need? Give --rows (fathom data inspect counts them) or --server-memory"))
	}
	m, err := j.MemoryOfServers(count, shards, servers)
	if err != nil {
		return 0, err
	}
	if given > 0 && m.Wanted > given {
		spread := "spread the shards over more servers (spec.cluster.ps)"
		if k := j.Spec.Cluster; k.Shards <= k.PS {
			spread = fmt.Sprintf("use more than %d shards (spec.cluster.shards, or fathom reshard once the job runs), and if that is not enough more servers (spec.cluster.ps)", k.Shards)
		}
		return 0, fault.Input(fmt.Errorf("a server needs %s (%s of it rows), %s gives it %s: give more, or %s",
			show.Bytes(uint64(m.Wanted)), show.Bytes(uint64(m.Rows)), flag, show.Bytes(uint64(given)), spread))
	}
	if given > 0 {
		return given, nil
	}
	return roundUp(max(m.Wanted, m.Total*6/5), gib), nil
}

func roundUp(n, step int64) int64 { return (n + step - 1) / step * step }

// printSecrets says which secrets the objects need.
func (a *app) printSecrets(cluster, namespace string, secrets []manifest.Secret) error {
	fmt.Fprintf(a.out, "fathom certs create --ca ca --cluster %s\n", text.Shell(cluster))
	for _, s := range secrets {
		if s.Given {
			fmt.Fprintf(a.out, "# secret %s exists: %s of cluster %s, for %s\n", text.Line(s.Name), s.Role, cluster, text.Line(fmt.Sprint(s.Hosts)))
			continue
		}
		name := text.Shell(s.Name)
		fmt.Fprintf(a.out, "fathom certs issue %s %s --ca ca --out %s", s.Role, text.Shell(s.Identity), name)
		for _, h := range s.Hosts {
			fmt.Fprintf(a.out, " --host %s", text.Shell(h))
		}
		fmt.Fprintf(a.out, "\nkubectl create secret generic %s -n %s --from-file=%[1]s\n", name, text.Shell(namespace))
	}
	return nil
}
