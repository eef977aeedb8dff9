package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/reporting/progress"
	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/finish"
)

func (a *app) newWatch() *cobra.Command {
	return a.controlCommand(&cobra.Command{
		Use:   "watch [JOB]",
		Short: "Follow a job until it has ended (the newest when none is named)",
		Long: `Follow a job until it has ended (the newest when none is named).

The exit code is 0 if the job succeeded, 64 if the job file or its data are wrong, and
1 if it failed or was cancelled. With -o json, progress goes to standard error as one
JSON object per line, and the result goes to standard output.`,
		Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c client.API, o output, job string) error {
		p := progress.New(a.err, o == outputJSON, a.now)
		s, err := train.Follow(ctx, c, job, p)
		p.Close()
		a.tellWhose(s)
		if err != nil {
			return err
		}
		return a.printDone(o, s)
	})
}

// tellWhose names the owner of a job that somebody could take for another one.
func (a *app) tellWhose(s *proto.JobStatus) {
	if s.GetForeign() || len(s.GetNamesakes()) > 0 {
		printEscaped(a.err, report.OwnerLines(s))
	}
}

// printDone is printFollowed for the last status of a job on a cluster.
func (a *app) printDone(o output, s *proto.JobStatus) error {
	m, err := finish.New(s, "")
	if err != nil {
		return err
	}
	if m.Job.Spec.Budget.Serves() && m.Result.Budget == nil && o == outputText {
		defer fmt.Fprintln(a.err, "\nThese are the figures of the full model. fathom export fits it into its budget, and compares the two.")
	}
	return a.printFollowed(o, m.Result)
}

// printFollowed writes the result of a job whose progress has been shown, which had the notices about the data.
func (a *app) printFollowed(o output, r report.Outcome) error {
	if o == outputText {
		r = report.WithoutNotices(r)
	}
	return a.printResult(o, r)
}

// printResult writes a result in the wanted form.
func (a *app) printResult(o output, r report.Outcome) error {
	if o == outputJSON {
		return writeJSON(a.out, r)
	}
	fmt.Fprintln(a.out)
	r.WriteSummary(a.out)
	return nil
}
