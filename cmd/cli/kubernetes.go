package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/fault"
)

// kubeFlags say which Kubernetes cluster and namespace is meant, as kubectl's do.
type kubeFlags struct{ target launch.Target }

func (f *kubeFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.target.Kubeconfig, "kubeconfig", "", "configuration file of kubectl (default $KUBECONFIG or ~/.kube/config)")
	flags.StringVar(&f.target.Context, "context", "", "context in the kubeconfig file (default the current one)")
	flags.StringVarP(&f.target.Namespace, "namespace", "n", "", "namespace (default the context's)")
}

// onlyOnKubernetes lets a command that there is only for launched jobs take --on,
// as the others do.
func onlyOnKubernetes(cmd *cobra.Command) {
	on := cmd.Flags().String("on", onKubernetes, "where the job runs: only kubernetes")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if *on != onKubernetes {
			return fault.Input(fmt.Errorf("--on %s: fathom %s is for jobs on %s", *on, cmd.Name(), onKubernetes))
		}
		return nil
	}
}

// The exit codes of sysexits that only what talks to Kubernetes uses.
const (
	exitUnavailable = 69
	exitTempFail    = 75
)

// codedError ends the process with a code of its own.
type codedError struct {
	error
	code int
}

func (e codedError) Unwrap() error { return e.error }

// connect reaches the cluster.
func (f *kubeFlags) connect(ctx context.Context) (*launch.Cluster, error) {
	c, err := launch.Connect(ctx, f.target)
	return c, kubeError(err)
}

// kubeError gives an error of package launch the exit code it stands for.
func kubeError(err error) error {
	var failure *launch.Failure
	switch {
	case errors.As(err, &failure) && failure.Input:
		return fault.Input(err)
	case errors.As(err, &failure) && failure.Timeout:
		return codedError{err, exitTempFail}
	case errors.Is(err, launch.ErrUnreachable):
		return codedError{err, exitUnavailable}
	case errors.Is(err, launch.ErrRefused), errors.Is(err, launch.ErrTarget):
		return fault.Input(err)
	}
	return err
}
