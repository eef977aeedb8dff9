package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
)

func (a *app) newWatch() *cobra.Command {
	return a.controlCommand(&cobra.Command{
		Use:   "watch [JOB]",
		Short: "Follow a job until it has ended (the newest when none is named)",
		Long: `Follow a job until it has ended (the newest when none is named).

A job with --publish has ended when its model is in the store. The exit code is 0 if
the job succeeded, 64 if the job file or its data are wrong, 65 if the publishing gate
holds its model back, and 1 if it failed or was cancelled. With -o json, progress goes
to standard error as one JSON object per line, and the result goes to standard output.`,
		Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c control.API, o output, name string) error {
		p := progress.New(a.err, o == outputJSON, a.now)
		s, err := train.Follow(ctx, c, name, p)
		p.Close()
		a.tellWhose(s)
		if err != nil {
			return err
		}
		if s.GetPublication().GetModels() == "" {
			return a.printDone(o, s)
		}
		return a.watchPublication(ctx, c, o, s)
	})
}

// watchPublication prints the result of a job that is done, once its store has taken or refused the model.
func (a *app) watchPublication(ctx context.Context, c control.API, o output, s *proto.JobStatus) error {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return err
	}
	if o == outputText && s.GetPublication().GetModel() == "" {
		fmt.Fprintf(a.err, "\n%s: waits for the model to be published\n", s.GetJob())
	}
	w := publishWatch{models: s.GetPublication().GetModels(), timeout: publishPatience, outage: j.Spec.Cluster.OutageLimit(), since: time.Now(), terms: map[uint64]bool{}}
	w.created = s.GetCreatedUnixNano()
	model, end := a.awaitPublication(ctx, c, s, &w)
	if err := a.printDone(o, s); err != nil {
		return err
	}
	if end != nil {
		return unpublished(s.GetJob(), end, "the coordinator needs --force-publish; fathom export gives you a copy", "watch again once the cause is gone")
	}
	if o == outputText {
		fmt.Fprintf(a.out, "published %s\n", text.Line(model))
	}
	return nil
}

// tellWhose names the owner of a job that somebody could take for another one.
func (a *app) tellWhose(s *proto.JobStatus) {
	if s.GetForeign() || len(s.GetNamesakes()) > 0 {
		printEscaped(a.err, report.OwnerLines(s))
	}
}

// printDone is printFollowed for the last status of a job on a cluster. It fails for a model that no store judges, and that is
// worse than a constant.
func (a *app) printDone(o output, s *proto.JobStatus) error {
	m, err := finish.New(s, "")
	if err != nil {
		return err
	}
	unjudged := s.GetPublication().GetModels() == "" // a store has the whole gate run
	if unjudged {
		m.Result.Gate = m.ByOwnScores()
	}
	if m.Job.Spec.Budget.Serves() && m.Result.Budget == nil && o == outputText {
		defer fmt.Fprintln(a.err, "\nThese are the figures of the full model. fathom export fits it into its budget, and compares the two.")
	}
	if err := a.printFollowed(o, m.Result); err != nil || !unjudged || !m.Result.Gate.Failed() {
		return err
	}
	return gateFailure(m.Result.Gate.Reasons())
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
		a.warn(report.WarningsOf(r)...)
		return writeJSON(a.out, r)
	}
	fmt.Fprintln(a.out)
	r.WriteSummary(a.out)
	return nil
}
