package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/show/logs"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
)

func (a *app) newLogs() *cobra.Command {
	var (
		f       controlFlags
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
			name := strings.ReplaceAll(optional(args), "/", "-")
			if on, err := a.inCluster(&f.cluster); err != nil {
				return err
			} else if on {
				return a.podLogs(cmd.Context(), &f.cluster, name, launch.LogOptions{Follow: follow, Tail: last})
			}
			if name == "" {
				return fault.Input(errors.New("name a process, such as ps/0; fathom nodes lists them"))
			}
			if workdir != "" {
				return logs.File(cmd.Context(), a.out, logs.Path(workdir, name), follow)
			}
			return a.withIdentity(&f, func(c control.API, self *identity.Source) error {
				return logs.Node(cmd.Context(), a.out, c, self, name, follow)
			})
		},
	}
	f.addTarget(cmd)
	cmd.Flags().StringVar(&workdir, "workdir", "", "directory of a local run")
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "continue with new lines until interrupted")
	cmd.Flags().IntVar(&last, "tail", 0, "with --on kubernetes: number of recent lines to show for each pod (default all)")
	return cmd
}
