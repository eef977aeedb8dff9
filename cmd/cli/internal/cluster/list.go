package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

func NewList(a *app.App) *cobra.Command {
	return a.ControlCommand(&cobra.Command{
		Use:   "list",
		Short: "List the jobs, the newest first",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c control.API, o app.Output, _ string) error {
		jobs, err := c.List(ctx)
		if err != nil {
			return err
		}
		if o == app.OutputJSON {
			all := []report.Status{}
			for _, s := range jobs {
				all = append(all, report.StatusOf(s))
			}
			return app.WriteJSON(a.Out, all)
		}
		a.PrintLines(listLines(a, jobs))
		tellFollowed(ctx, a, c)
		return nil
	})
}

// listLines has a column of owners if any job has one.
func listLines(a *app.App, jobs []*proto.JobStatus) []string {
	rows := [][]string{{"job", "phase", "step", "valid auc", "age"}}
	owners := []string{"owner"}
	known := false
	for _, s := range jobs {
		rows = append(rows, listRow(a, s))
		owner := cmp.Or(s.GetOwner(), "-")
		if by := s.GetCancelledBy(); by != "" {
			owner += " (cancelled by " + by + ")"
		}
		owners = append(owners, owner)
		known = known || owner != "-"
	}
	if !known {
		return show.Columns("llrrr", rows)
	}
	for i := range rows {
		rows[i] = append(rows[i], owners[i])
	}
	return show.Columns("llrrrl", rows)
}

func listRow(a *app.App, s *proto.JobStatus) []string {
	auc := "-"
	if v := report.LatestScore(s, "valid"); v != nil {
		auc = fmt.Sprintf("%.4f", v.GetAuc())
	}
	age := a.Now().Sub(time.Unix(0, s.GetCreatedUnixNano())).Seconds()
	return []string{s.GetJob(), report.State(s), fmt.Sprintf("%s/%s", show.Grouped(s.GetStep()), show.Grouped(s.GetSteps())), auc, show.Seconds(age)}
}
