package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/report"
)

func (a *app) newStatus() *cobra.Command {
	var f controlFlags
	cmd := &cobra.Command{
		Use:   "status [JOB]",
		Short: "Show a job (the newest when none is named)",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.cluster.prefer(optional(args))
			if on, err := a.inCluster(&f.cluster); err != nil {
				return err
			} else if on {
				return a.launchedStatus(cmd.Context(), &f, optional(args))
			}
			return a.withControl(&f, func(c control.API) error {
				s, err := c.Status(cmd.Context(), optional(args))
				if err != nil {
					return err
				}
				if err := a.printStatus(f.output, s); err != nil || f.output == outputJSON {
					return err
				}
				a.tellFollowed(cmd.Context(), c)
				nodes, err := c.Nodes(cmd.Context())
				printEscaped(a.out, expiryOfNodes(nodes, a.now()))
				return err
			})
		},
	}
	f.add(cmd)
	return cmd
}

// optional is the only argument, or the empty string.
func optional(args []string) string {
	return strings.Join(args, "")
}

// printStatus writes one status in the wanted form.
func (a *app) printStatus(o output, s *proto.JobStatus) error {
	if o == outputJSON {
		return writeJSON(a.out, report.StatusOf(s))
	}
	printEscaped(a.out, progress.Lines(s, nil, 80))
	printEscaped(a.out, report.OwnerLines(s))
	a.printLines(report.PlaceLines(s))
	if s.GetError() != "" {
		fmt.Fprintln(a.out, "error: "+text.Lines(s.GetError()))
	}
	if trouble := report.Trouble(s, a.now()); trouble != "" {
		fmt.Fprintln(a.out, trouble)
	}
	if s.GetPhase() != proto.Phase_PHASE_DONE {
		a.printLines(report.IDLines(s))
		return nil
	}
	r, err := report.New(s)
	if err != nil {
		return err
	}
	fmt.Fprintln(a.out)
	r.WriteSummary(a.out)
	return nil
}
