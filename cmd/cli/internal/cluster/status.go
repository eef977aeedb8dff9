package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

func NewStatus(a *app.App) *cobra.Command {
	var f app.ControlFlags
	cmd := &cobra.Command{
		Use:   "status [JOB]",
		Short: "Show a job (the newest when none is named)",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.Cluster.Prefer(app.OptionalArg(args))
			if on, err := a.InCluster(&f.Cluster); err != nil {
				return err
			} else if on {
				return launchedStatus(cmd.Context(), a, &f, app.OptionalArg(args))
			}
			return a.WithControl(&f, func(c control.API) error {
				s, err := c.Status(cmd.Context(), app.OptionalArg(args))
				if err != nil {
					return err
				}
				if err := printStatus(a, f.Output, s); err != nil || f.Output == app.OutputJSON {
					return err
				}
				tellFollowed(cmd.Context(), a, c)
				nodes, err := c.Nodes(cmd.Context())
				app.PrintEscaped(a.Out, app.CertificateWarnings(nodes, a.Now()))
				return err
			})
		},
	}
	f.Add(cmd)
	return cmd
}

// printStatus writes one status in the wanted form.
func printStatus(a *app.App, o app.Output, s *proto.JobStatus) error {
	if o == app.OutputJSON {
		return app.WriteJSON(a.Out, report.StatusOf(s))
	}
	app.PrintEscaped(a.Out, progress.Lines(s, nil, 80))
	app.PrintEscaped(a.Out, report.OwnerLines(s))
	a.PrintLines(report.PlaceLines(s))
	if s.GetError() != "" {
		fmt.Fprintln(a.Out, "error: "+text.Lines(s.GetError()))
	}
	if trouble := report.Trouble(s, a.Now()); trouble != "" {
		fmt.Fprintln(a.Out, trouble)
	}
	if s.GetPhase() != proto.Phase_PHASE_DONE {
		a.PrintLines(report.IDLines(s))
		return nil
	}
	r, err := report.New(s)
	if err != nil {
		return err
	}
	fmt.Fprintln(a.Out)
	r.WriteSummary(a.Out)
	return nil
}

// PodLines is the table of the components.
func PodLines(s launch.State) []string {
	rows := [][]string{{"component", "ready", "state"}}
	for _, c := range s.Components {
		rows = append(rows, []string{c.Label(), fmt.Sprintf("%d/%d", c.Ready, c.Want), c.Text})
	}
	return show.Columns("lrl", rows)
}

// launchedStatus shows the pods and the job.
func launchedStatus(ctx context.Context, a *app.App, f *app.ControlFlags, job string) error {
	c, name, err := f.Cluster.Find(ctx)
	if err != nil {
		return err
	}
	state, err := c.State(ctx, name)
	if err != nil {
		return app.KubeError(err)
	}
	warnings, err := c.Warnings(ctx, name, state)
	if err != nil {
		return app.KubeError(err)
	}
	if f.Output == app.OutputText {
		a.PrintLines(PodLines(state))
		PrintWarnings(a.Out, warnings)
		fmt.Fprintln(a.Out)
	}
	err = c.Reach(ctx, name, a.Dial, func(api control.API) error {
		s, err := api.Status(ctx, job)
		if err != nil {
			return err
		}
		if state.Over() && !control.Ended(s.GetPhase()) {
			a.Warnf("the workers' Job has ended, and job %s has not: fathom launch recreates it", s.GetJob())
		}
		if f.Output == app.OutputJSON {
			return app.WriteJSON(a.Out, struct {
				report.Status
				Components   []launch.Component `json:"components"`
				NodeWarnings []launch.Warning   `json:"node_warnings,omitempty"`
			}{report.StatusOf(s), state.Components, warnings})
		}
		return printStatus(a, f.Output, s)
	})
	if f.Output == app.OutputJSON { // also if no coordinator answers, which they may explain
		for _, warning := range warnings {
			a.Warn(strings.Join(append([]string{warning.Text}, warning.Commands...), "\n  "))
		}
	}
	return app.KubeError(err)
}

// PrintWarnings writes the warnings about Kubernetes nodes, each with the commands that resolve it.
func PrintWarnings(w io.Writer, all []launch.Warning) {
	for _, warning := range all {
		lines := append([]string{warning.Text}, warning.Commands...)
		if len(lines) > 1 {
			lines[0] += ":"
		}
		fmt.Fprintln(w, "warning: "+text.Lines(strings.Join(lines, "\n  ")))
	}
}
