package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/budget"
	"github.com/fathom-train/fathom/worker/artifact"
)

// addBudgets adds the flags that stand for a --set of spec.budget.
func addBudgets(cmd *cobra.Command) {
	add := func(flag, path, usage string) {
		cmd.Flags().Func(flag, usage, func(size string) error {
			if _, ok := job.ParseBytes(size, 0); !ok && size != job.NoBudget {
				return errors.New("give a size such as 200MB or 1GiB, or for --budget a percentage such as 5%")
			}
			return cmd.Flags().Set("set", path+"="+strconv.Quote(size))
		})
	}
	add("budget", "spec.budget.serving", "fit the exported model into a `SIZE` such as 200MB, or its tables into a share of their full size such as 5%")
	add("training-budget", "spec.budget.training", "keep the tables on the parameter servers within a `SIZE` for each replica, such as 4GB")
}

// exportDone writes the model of a job that is done. One with a serving budget comes from its last checkpoint, which
// tells how often values occur.
func (a *app) exportDone(ctx context.Context, c client.API, self *identity.Source, s *proto.JobStatus, dir string, o budget.Options, told func(float64)) (*export.Manifest, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, err
	}
	if o.Serving == job.NoBudget || o.Serving == "" && !j.Spec.Budget.Serves() {
		return a.exportServers(ctx, c, self, s, dir, told)
	}
	if m, err := export.ReadManifest(dir); err == nil && m.StateHash == s.GetModelHash() && m.Compact() && o.Serving == "" {
		return m, nil // the run was killed behind this point and resumed
	}
	location := artifact.FinalCheckpoint(s)
	if location == "" {
		return nil, fault.Input(fmt.Errorf("job %s has no checkpoint of its trained model, which a budget needs: train it with --budget", s.GetJob()))
	}
	return budget.Export(ctx, location, dir, o)
}
