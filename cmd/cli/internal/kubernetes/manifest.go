package kubernetes

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto/text"
)

const gib = 1 << 30

// manifestFlags say what the objects need besides the job.
type manifestFlags struct {
	source shortjob.Whole
	request.Request
	job  app.JobFlags
	site siteFlags
}

func (f *manifestFlags) add(cmd *cobra.Command) {
	f.job.AddForPods(cmd)
	flags, l := cmd.Flags(), &f.Launch
	flags.StringVar(&l.Layout, "layout", request.LayoutCluster, "cluster, pod for one pod without volumes, or auto for one pod if the job is small and has --publish")
	flags.StringVar(&l.Image, "image", "", "image of all containers, with a tag or digest")
	flags.StringVar(&l.StorageClass, "storage-class", "", "storage class of the volumes (default the cluster's)")
	flags.StringVar(&l.ServerStorage, "server-storage", "", "size of a server's volume: its logs and snapshots (default what --rows or the generated data need, at least 20Gi)")
	flags.StringVar(&l.EtcdStorage, "etcd-storage", "2Gi", "size of an etcd member's volume")
	flags.StringVar(&l.DataClaim, "data-claim", "", "volume claim with the data, mounted at the job's data.root")
	flags.StringVar(&l.EnvSecret, "env-secret", "", "secret whose keys are environment variables of the pods, such as AWS_ACCESS_KEY_ID for data and checkpoints in a store")
	flags.StringSliceVar(&l.Etcd, "etcd", nil, "https URLs of an existing etcd (default three members of its own)")
	flags.StringVar(&l.EtcdSecret, "etcd-secret", "", "secret with the credentials for that etcd")
	flags.IntVar(&l.Coordinators, "coordinators", 2, "number of coordinators; one leads and the others stand by")
	flags.StringVar(&l.Issuer, "issuer", "", "cert-manager issuer that signs the certificates: NAME, ClusterIssuer/NAME or KIND.GROUP/NAME")
	flags.StringToStringVar(&l.Secret, "secret", nil, "existing secret of a role, such as ps=NAME (repeatable)")
	flags.BoolVar(&f.Standing, "standing", false, "keep the cluster for further jobs; workers stop after each job and start with the next")
	flags.StringVar(&l.Queue, "queue", "", "queue of the workers: Kueue's, or Volcano's with --scheduler volcano")
	flags.StringVar(&l.PageHost, "page-host", "", "host name of an Ingress for the training page, which viewers and admins may open (default no Ingress)")
	flags.StringToStringVar(&l.PageAnnotation, "page-annotation", nil, "annotation for the Ingress of --page-host, KEY=VALUE (repeatable)")
	flags.StringVar(&l.Scheduler, "scheduler", "", "scheduler of the workers' pods, such as volcano (default the cluster's)")
	flags.Int64Var(&l.Rows, "rows", 0, "expected number of embedding rows, to plan shards, memory and volumes")
	flags.Int64Var(&l.Waiting, "waiting", 0, "expected number of values that min_count leaves without a row, to plan memory and volumes")
	flags.Int64Var(&l.TrainRows, "train-rows", 0, "expected number of training records, with --follow of one file, to plan the coordinators (default five times --rows)")
	flags.IntVar(&l.ServerMemory, "server-memory", 0, "memory of a server in GiB (default what --rows or the generated data need, and a fifth more)")
	flags.StringArrayVar(&l.Pool, "pool", nil, "pool of servers with settings of their own, counted in spec.cluster.ps (repeatable): "+request.PoolUsage)
	flags.IntVar(&l.WorkerMemory, "worker-memory", 0, "memory of a worker in GiB (default a limit of 4, of which a small model requests less)")
	flags.IntVar(&l.CoordinatorMemory, "coordinator-memory", 0, "memory of a coordinator in GiB (default 0.5, or 1 if it publishes, and more for large evaluations)")
	flags.IntVar(&l.CoordinatorScratch, "coordinator-scratch", 0, "temporary space of a coordinator in GiB, requested and enforced (default a request of what evaluations need)")
	flags.IntVar(&l.ServerScratch, "server-scratch", 0, "temporary space of a server in GiB, requested and enforced (default a request of what the export of --publish needs)")
	flags.IntVar(&l.WorkerScratch, "worker-scratch", 0, "temporary space of a worker in GiB, requested and enforced (default a request of what the exports of --follow need)")
	flags.IntVar(&l.ServerCPU, "server-cpu", 0, "CPU request of a server, in thousandths of a processor (default 250 to 2000 by the size of the model, or as many as keep the workers busy)")
	flags.IntVar(&l.WorkerCPU, "worker-cpu", 0, "CPU request of a worker, in thousandths of a processor (default 250 to 15000, by the size of the model and by --train-rows)")
	flags.BoolVar(&l.ReplaceLostNodes, "replace-lost-nodes", false, "let the coordinators delete the pods and volume claims of a lost node, so that they are made again elsewhere")
	f.site.add(cmd, &l.CASecret)
}

// onThisMachine reports whether a path, which may be a pattern, lies beside the job file or names files here.
func (f *manifestFlags) onThisMachine(path string) bool {
	beside, err := filepath.Abs(filepath.Dir(f.File))
	if err != nil || !filepath.IsAbs(path) || request.Within(beside, path) {
		return true
	}
	found, _ := filepath.Glob(path) // the workers report a malformed pattern
	return len(found) > 0
}

func NewManifest(a *app.App) *cobra.Command {
	var (
		f           manifestFlags
		namespace   string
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
			if err := readWithFlags(a, cmd, args[0], &f); err != nil {
				return err
			}
			f.Repeatable = true
			j, err := f.Resolve()
			if err != nil {
				return err
			}
			if secretsOnly {
				return printSecrets(a, j.Metadata.Name, namespace, j.Secrets(namespace))
			}
			if err := j.CheckReach(j.Spec, f.onThisMachine); err != nil {
				return err
			}
			r, err := j.Render(namespace)
			if errors.Is(err, request.ErrNoCheckpointPlace) {
				// The printed objects may still be edited, as by Kustomize.
				a.Warnf("the job will not start as it is printed, because %v", err)
			} else if err != nil {
				return err
			}
			objects := r.Objects
			a.TellOf(j.Job, r.Job.Idle(j.Launch.TrainRows))
			if service := manifest.DigitService(objects); service != "" {
				a.Warnf("%s: Kubernetes before 1.36 wants a letter at the beginning of a Service's name; --set metadata.name=NAME gives the job another one", service)
			}
			return printObjects(a, objects)
		},
	}
	f.add(cmd)
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "default", "namespace of all objects")
	cmd.Flags().BoolVar(&f.Monitor, "pod-monitor", false, "add a PodMonitor, for the Prometheus operator")
	cmd.Flags().BoolVar(&secretsOnly, "secrets", false, "list the secrets that must exist and how to make them, instead of the objects")
	cmd.AddCommand(newManifestServe(a))
	return cmd
}

// printObjects writes the objects as YAML.
func printObjects(a *app.App, objects []manifest.Object) error {
	text, err := manifest.YAML(objects)
	if err != nil {
		return err
	}
	_, err = a.Out.Write(text)
	return err
}

// printSecrets says which secrets the objects need.
func printSecrets(a *app.App, cluster, namespace string, secrets []manifest.Secret) error {
	fmt.Fprintf(a.Out, "fathom certs create --ca ca --cluster %s\n", text.Shell(cluster))
	for _, s := range secrets {
		if s.Given {
			fmt.Fprintf(a.Out, "# secret %s exists: %s of cluster %s, for %s\n", text.Line(s.Name), s.Role, cluster, text.Line(fmt.Sprint(s.Hosts)))
			continue
		}
		name := text.Shell(s.Name)
		fmt.Fprintf(a.Out, "fathom certs issue %s %s --ca ca --out %s", s.Role, text.Shell(s.Identity), name)
		for _, h := range s.Hosts {
			fmt.Fprintf(a.Out, " --host %s", text.Shell(h))
		}
		fmt.Fprintf(a.Out, "\nkubectl create secret generic %s -n %s --from-file=%[1]s\n", name, text.Shell(namespace))
	}
	return nil
}
