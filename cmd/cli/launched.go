package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/report"
)

// clusterFlags let a command that talks to a coordinator find it in a Kubernetes
// cluster.
type clusterFlags struct {
	kubeFlags
	on  string
	job string
	// hint is the job that the command is about, which is likely the cluster's, too.
	hint string
}

func (f *clusterFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.on, "on", "", "set to kubernetes to reach a launched job through the Kubernetes API")
	f.addJob(cmd)
}

// addJob is add for commands that know only Kubernetes.
func (f *clusterFlags) addJob(cmd *cobra.Command) {
	f.kubeFlags.add(cmd)
	cmd.Flags().StringVar(&f.job, "cluster", "", "name of the launched job (default the only one in the namespace)")
}

// prefer names the job that a command is about.
func (f *clusterFlags) prefer(job string) { f.hint = job }

// isPlugin reports whether the program was called as kubectl fathom.
func isPlugin(program string) bool {
	return strings.TrimSuffix(filepath.Base(program), ".exe") == "kubectl-fathom"
}

// inCluster reports whether a job on Kubernetes is meant.
func (a *app) inCluster(f *clusterFlags) (bool, error) {
	switch {
	case f.on == onKubernetes || f.on == "" && a.plugin:
		return true, nil
	case f.on == "" && (f.job != "" || f.target != launch.Target{}):
		return false, fault.Input(errors.New("--cluster, --context, --kubeconfig and --namespace go with --on kubernetes"))
	case f.on == "" || f.on == onLocal:
		return false, nil
	}
	return false, fault.Input(fmt.Errorf("--on %s: want %s or %s", f.on, onKubernetes, onLocal))
}

// find connects to the cluster and settles which launched job is meant.
func (f *clusterFlags) find(ctx context.Context) (*launch.Cluster, string, error) {
	c, err := f.connect(ctx)
	if err != nil {
		return nil, "", err
	}
	job := f.job
	if job == "" {
		// A cluster may have been given other jobs since.
		all, err := c.Jobs(ctx)
		if err != nil {
			return nil, "", kubeError(err)
		}
		if slices.Contains(all, f.hint) {
			job = f.hint
		}
	}
	job, err = c.Find(ctx, job)
	return c, job, kubeError(err)
}

// launchedStatus shows the pods and the job.
func (a *app) launchedStatus(ctx context.Context, f *controlFlags, job string) error {
	c, name, err := f.cluster.find(ctx)
	if err != nil {
		return err
	}
	state, err := c.State(ctx, name)
	if err != nil {
		return kubeError(err)
	}
	warnings, err := c.Warnings(ctx, name, state)
	if err != nil {
		return kubeError(err)
	}
	if f.output == outputText {
		a.printLines(podLines(state))
		printWarnings(a.out, warnings)
		fmt.Fprintln(a.out)
	}
	err = c.Reach(ctx, name, a.dial, func(api control.API) error {
		s, err := api.Status(ctx, job)
		if err != nil {
			return err
		}
		if state.Over() && !control.Ended(s.GetPhase()) {
			a.warnf("the workers' Job has ended, and job %s has not: fathom launch recreates it", s.GetJob())
		}
		if f.output == outputJSON {
			return writeJSON(a.out, struct {
				report.Status
				Components   []launch.Component `json:"components"`
				NodeWarnings []launch.Warning   `json:"node_warnings,omitempty"`
			}{report.StatusOf(s), state.Components, warnings})
		}
		return a.printStatus(f.output, s)
	})
	if f.output == outputJSON { // also if no coordinator answers, which they may explain
		for _, warning := range warnings {
			a.warn(strings.Join(append([]string{warning.Text}, warning.Commands...), "\n  "))
		}
	}
	return kubeError(err)
}

// podLogs shows the logs of a launched job's pods.
func (a *app) podLogs(ctx context.Context, f *clusterFlags, only string, o launch.LogOptions) error {
	c, job, err := f.find(ctx)
	if err != nil {
		return err
	}
	return kubeError(c.Logs(ctx, a.out, job, only, o))
}
