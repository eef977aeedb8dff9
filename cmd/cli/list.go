package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

func (a *app) newList() *cobra.Command {
	return a.controlCommand(&cobra.Command{
		Use:   "list",
		Short: "List the jobs, the newest first",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c client.API, o output, _ string) error {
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
		rows := [][]string{{"job", "phase", "step", "valid auc", "age"}}
		for _, s := range jobs {
			rows = append(rows, a.listRow(s))
		}
		a.printLines(show.Columns("llrrr", rows))
		a.tellFollowed(ctx, c)
		return nil
	})
}

func (a *app) listRow(s *proto.JobStatus) []string {
	auc := "-"
	if v := report.LatestScore(s, "valid"); v != nil {
		auc = fmt.Sprintf("%.4f", v.GetAuc())
	}
	age := a.now().Sub(time.Unix(0, s.GetCreatedUnixNano())).Seconds()
	return []string{s.GetJob(), report.Phase(s.GetPhase()), fmt.Sprintf("%s/%s", show.Grouped(s.GetStep()), show.Grouped(s.GetSteps())), auc, show.Seconds(age)}
}
