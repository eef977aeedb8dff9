package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/report"
)

// checkPublishing refuses the flags about a model store where they would have no effect.
func (f *runFlags) checkPublishing(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	for _, name := range []string{"publish", "publish-label", "force-publish", "keep-models"} {
		switch {
		case !given(name):
		case f.job.Follow && name == "force-publish":
			return fault.Input(errors.New("--force-publish is for a run that ends: fathom follow retry overrules the gate for a follower"))
		case !f.job.Follow && (f.resume || f.fromCheckpoint):
			return fault.Input(fmt.Errorf("--resume takes no --%s: the run publishes as its first command has said, and fathom store publish takes any finished run", name))
		}
	}
	return nil
}

// planPublication checks the flags of --publish before any time is spent on training, and notes them in the working directory.
func planPublication(ctx context.Context, j *job.Job, dir string, f *runFlags) error {
	if len(j.Spec.Train.Seeds) > 0 {
		return fault.Input(errors.New("--publish takes one model, and spec.train.seeds trains several: give one seed"))
	}
	f.publication = &train.Publication{Store: f.job.Publish, Keep: f.job.Keep, Force: f.job.Force, Began: time.Now()}
	if err := f.publication.Check(ctx); err != nil {
		return err
	}
	j.Spec.Checkpoint.AtEnd = true // for the jobs that continue from the store
	return f.publication.Save(dir)
}

// publishRun publishes the model of the finished run in dir. It prints the result in JSON, and otherwise only where the model is.
func publishRun(ctx context.Context, a *app.App, dir string, f *runFlags) error {
	r, err := f.publication.Publish(ctx, dir, func(format string, args ...any) { tellRun(a, f, format, args...) })
	if r != nil && f.output == app.OutputJSON {
		err = errors.Join(err, cluster.PrintResult(a, f.output, r))
	}
	if err != nil {
		return app.NotPublished(err, f.publication, shownPath(dir))
	}
	if f.output == app.OutputText {
		a.Warn(report.PublishingWarnings(r)...)
		_, err = fmt.Fprintf(a.Out, "published %s\n", text.Line(shownPath(r.Published)))
	}
	return err
}
