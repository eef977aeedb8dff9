package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

func (a *app) newList() *cobra.Command {
	return a.controlCommand(&cobra.Command{
		Use:   "list",
		Short: "List the jobs, the newest first",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c control.API, o output, _ string) error {
		jobs, err := c.List(ctx)
		if err != nil {
			return err
		}
		if o == outputJSON {
			all := []report.Status{}
			for _, s := range jobs {
				all = append(all, report.StatusOf(s))
			}
			return writeJSON(a.out, all)
		}
		a.printLines(a.listLines(jobs))
		a.tellFollowed(ctx, c)
		return nil
	})
}

// listLines has a column of owners if any job has one.
func (a *app) listLines(jobs []*proto.JobStatus) []string {
	rows := [][]string{{"job", "phase", "step", "valid auc", "age"}}
	owners := []string{"owner"}
	known := false
	for _, s := range jobs {
		rows = append(rows, a.listRow(s))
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

func (a *app) listRow(s *proto.JobStatus) []string {
	auc := "-"
	if v := report.LatestScore(s, "valid"); v != nil {
		auc = fmt.Sprintf("%.4f", v.GetAuc())
	}
	age := a.now().Sub(time.Unix(0, s.GetCreatedUnixNano())).Seconds()
	return []string{s.GetJob(), report.Phase(s.GetPhase()), fmt.Sprintf("%s/%s", show.Grouped(s.GetStep()), show.Grouped(s.GetSteps())), auc, show.Seconds(age)}
}
