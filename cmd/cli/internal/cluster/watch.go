package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
)

func NewWatch(a *app.App) *cobra.Command {
	return a.ControlCommand(&cobra.Command{
		Use:   "watch [JOB]",
		Short: "Follow a job until it has ended (the newest when none is named)",
		Long: `Follow a job until it has ended (the newest when none is named).

A job with --publish has ended when its model is in the store. The exit code is 0 if
the job succeeded, 64 if the job file or its data are wrong, 65 if the publishing gate
holds its model back, and 1 if it failed or was cancelled. With -o json, progress goes
to standard error as one JSON object per line, and the result goes to standard output.`,
		Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c control.API, o app.Output, name string) error {
		p := progress.New(a.Err, o == app.OutputJSON, a.Now)
		s, err := train.Follow(ctx, c, name, p)
		p.Close()
		a.TellWhose(s)
		if err != nil {
			return err
		}
		if s.GetPublication().GetModels() == "" {
			return PrintDone(a, o, s)
		}
		return watchPublication(ctx, a, c, o, s)
	})
}

// watchPublication prints the result of a job that is done, once its store has taken or refused the model.
func watchPublication(ctx context.Context, a *app.App, c control.API, o app.Output, s *proto.JobStatus) error {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return err
	}
	if o == app.OutputText && s.GetPublication().GetModel() == "" {
		fmt.Fprintf(a.Err, "\n%s: waits for the model to be published\n", s.GetJob())
	}
	w := NewPublishWatch(s.GetPublication().GetModels(), publishPatience, j.Spec.Cluster.OutageLimit())
	w.created = s.GetCreatedUnixNano()
	model, end := AwaitPublication(ctx, a, c, s, w)
	if err := PrintDone(a, o, s); err != nil {
		return err
	}
	if end != nil {
		return Unpublished(s.GetJob(), end, "submit it again with --force-publish; fathom export --fail-on-gate=false gives you a copy", "watch again once the cause is gone")
	}
	if o == app.OutputText {
		fmt.Fprintf(a.Out, "published %s\n", text.Line(model))
	}
	return nil
}

// PrintDone is PrintFollowed for the last status of a job on a cluster. It fails for a model that the publishing gate holds back,
// unless a store has yet to say that.
func PrintDone(a *app.App, o app.Output, s *proto.JobStatus) error {
	m, err := finish.New(s, "")
	if err != nil {
		return err
	}
	if m.Job.Spec.Budget.Serves() && m.Result.Budget == nil && o == app.OutputText {
		defer fmt.Fprintln(a.Err, "\nThese are the figures of the full model. fathom export fits it into its budget, and compares the two.")
	}
	if err := PrintFollowed(a, o, m.Result); err != nil || s.GetPublication().GetModels() != "" || !m.Result.Gate.HoldsBack() {
		return err
	}
	return fmt.Errorf("the model is held back; %s\n%w", app.AcceptingExport, app.GateFailure(m.Result.Gate.Reasons()))
}

// PrintFollowed writes the result of a job whose progress has been shown, which had the notices about the data.
func PrintFollowed(a *app.App, o app.Output, r report.Outcome) error {
	if o == app.OutputText {
		r = report.WithoutNotices(r)
	}
	return PrintResult(a, o, r)
}

// PrintResult writes a result in the wanted form.
func PrintResult(a *app.App, o app.Output, r report.Outcome) error {
	if o == app.OutputJSON {
		a.Warn(report.WarningsOf(r)...)
		return app.WriteJSON(a.Out, r)
	}
	fmt.Fprintln(a.Out)
	r.WriteSummary(a.Out)
	return nil
}
