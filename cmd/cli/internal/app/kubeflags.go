package app

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/fault"
)

// KubeFlags say which Kubernetes cluster and namespace is meant, as kubectl's do.
type KubeFlags struct{ Target launch.Target }

// Add declares --kubeconfig, --context and --namespace.
func (f *KubeFlags) Add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.Target.Kubeconfig, "kubeconfig", "", "configuration file of kubectl (default $KUBECONFIG or ~/.kube/config)")
	flags.StringVar(&f.Target.Context, "context", "", "context in the kubeconfig file (default the current one)")
	flags.StringVarP(&f.Target.Namespace, "namespace", "n", "", "namespace (default the context's)")
}

// Connect reaches the cluster.
func (f *KubeFlags) Connect(ctx context.Context) (*launch.Cluster, error) {
	c, err := launch.Connect(ctx, f.Target)
	return c, KubeError(err)
}

// KubeError gives an error of package launch the exit code it stands for.
func KubeError(err error) error {
	var failure *launch.Failure
	switch {
	case errors.As(err, &failure) && failure.Input:
		return fault.Input(err)
	case errors.As(err, &failure) && failure.Timeout:
		return WithExitCode(err, ExitTempFail)
	case errors.Is(err, launch.ErrUnreachable):
		return WithExitCode(err, exitUnavailable)
	case errors.Is(err, launch.ErrRefused), errors.Is(err, launch.ErrTarget):
		return fault.Input(err)
	}
	return err
}

// ClusterFlags let a command that talks to a coordinator find it in a Kubernetes
// cluster.
type ClusterFlags struct {
	KubeFlags
	on  string
	job string
	// hint is the job that the command is about, which is likely the cluster's, too.
	hint string
}

func (f *ClusterFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.on, "on", "", "set to kubernetes to reach a launched job through the Kubernetes API")
	f.AddJob(cmd)
}

// AddJob is add for commands that know only Kubernetes.
func (f *ClusterFlags) AddJob(cmd *cobra.Command) {
	f.KubeFlags.Add(cmd)
	cmd.Flags().StringVar(&f.job, "cluster", "", "name of the launched job (default the only one in the namespace)")
}

// Prefer names the job that a command is about.
func (f *ClusterFlags) Prefer(job string) { f.hint = job }

// InCluster reports whether a job on Kubernetes is meant.
func (a *App) InCluster(f *ClusterFlags) (bool, error) {
	switch {
	case f.on == OnKubernetes || f.on == "" && a.Plugin:
		return true, nil
	case f.on == "" && (f.job != "" || f.Target != launch.Target{}):
		return false, fault.Input(errors.New("--cluster, --context, --kubeconfig and --namespace go with --on kubernetes"))
	case f.on == "" || f.on == OnLocal:
		return false, nil
	}
	return false, fault.Input(fmt.Errorf("--on %s: want %s or %s", f.on, OnKubernetes, OnLocal))
}

// Find connects to the cluster and settles which launched job is meant.
func (f *ClusterFlags) Find(ctx context.Context) (*launch.Cluster, string, error) {
	c, err := f.Connect(ctx)
	if err != nil {
		return nil, "", err
	}
	job := f.job
	if job == "" {
		// A cluster may have been given other jobs since.
		all, err := c.Jobs(ctx)
		if err != nil {
			return nil, "", KubeError(err)
		}
		if slices.Contains(all, f.hint) {
			job = f.hint
		}
	}
	job, err = c.Find(ctx, job)
	return c, job, KubeError(err)
}

// Where a job runs.
const (
	OnKubernetes = "kubernetes"
	OnLocal      = "local"
)
