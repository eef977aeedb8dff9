package cluster

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/logs"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
)

func NewLogs(a *app.App) *cobra.Command {
	var (
		f       app.ControlFlags
		workdir string
		follow  bool
		last    int
	)
	cmd := &cobra.Command{
		Use:   "logs [ROLE/N | NAME]",
		Short: "Show the log of one process, such as ps/0 or ps-0",
		Long: `Show the log of one process, such as ps/0 or ps-0.

With --workdir, this reads the log file of a local run, also after the run has ended.
Otherwise it asks the running process for its recent lines, of which it keeps about 1
MiB. With --on kubernetes it shows the logs of all pods of the job, or of the named
ones (ps, or ps/0), and prefixes each line with the name of its pod.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.ReplaceAll(app.OptionalArg(args), "/", "-")
			if on, err := a.InCluster(&f.Cluster); err != nil {
				return err
			} else if on {
				return podLogs(cmd.Context(), a, &f.Cluster, name, launch.LogOptions{Follow: follow, Tail: last})
			}
			if name == "" {
				return fault.Input(errors.New("name a process, such as ps/0; fathom nodes lists them"))
			}
			if workdir != "" {
				return logs.File(cmd.Context(), a.Out, logs.Path(workdir, name), follow)
			}
			return a.WithIdentity(&f, func(c control.API, self *identity.Source) error {
				return logs.Node(cmd.Context(), a.Out, c, self, name, follow)
			})
		},
	}
	f.AddTarget(cmd)
	cmd.Flags().StringVar(&workdir, "workdir", "", "directory of a local run")
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "continue with new lines until interrupted")
	cmd.Flags().IntVar(&last, "tail", 0, "with --on kubernetes: number of recent lines to show for each pod (default all)")
	return cmd
}

// podLogs shows the logs of a launched job's pods.
func podLogs(ctx context.Context, a *app.App, f *app.ClusterFlags, only string, o launch.LogOptions) error {
	c, job, err := f.Find(ctx)
	if err != nil {
		return err
	}
	return app.KubeError(c.Logs(ctx, a.Out, job, only, o))
}
