package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

func (a *app) newList() *cobra.Command {
	var f controlFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the jobs, the newest first",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withControl(&f, func(c client.API) error {
				jobs, err := c.List(cmd.Context())
				if err != nil {
					return err
				}
				if f.output == outputJSON {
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
				for _, l := range show.Columns("llrrr", rows) {
					fmt.Fprintln(a.out, l)
				}
				a.tellFollowed(cmd.Context(), c)
				return nil
			})
		},
	}
	f.add(cmd)
	return cmd
}

func (a *app) listRow(s *proto.JobStatus) []string {
	auc := "-"
	if v := report.LatestScore(s, "valid"); v != nil {
		auc = fmt.Sprintf("%.4f", v.GetAuc())
	}
	age := a.now().Sub(time.Unix(0, s.GetCreatedUnixNano())).Seconds()
	return []string{s.GetJob(), report.Phase(s.GetPhase()), fmt.Sprintf("%s/%s", show.Grouped(s.GetStep()), show.Grouped(s.GetSteps())), auc, show.Seconds(age)}
}
