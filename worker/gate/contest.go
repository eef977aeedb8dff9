package gate

import (
	"context"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/proto/job"
)

// Contest is the comparison of a retrained model with a follower's current one, on files that neither has seen.
type Contest struct {
	Wins   bool   `json:"wins"`
	Scores string `json:"scores"`
	// Close says that it is not clearly worse. That is enough for one that has learned a correction, which an AUC hardly shows.
	Close bool `json:"close,omitempty"`
}

// Compare scores the training files of an update with the model that it continues, and with the retrained one in a checkpoint.
// The outcome is stored there, so another node can compute it. elsewhere is as in Candidate.
func Compare(ctx context.Context, update *job.Job, retrained string, elsewhere bool) (c Contest, err error) {
	return once(ctx, retrained, "contest-"+update.Metadata.Name+".json", func() (Contest, error) {
		c, err := compare(ctx, update, retrained)
		if isInput(err) && !elsewhere { // the update will report what is wrong with its files
			return Contest{Scores: "the new files cannot be scored: " + err.Error()}, nil
		}
		return c, err
	})
}

func compare(ctx context.Context, update *job.Job, retrained string) (c Contest, err error) {
	e := new(examination)
	err = e.withModel(ctx, retrained, func(fresh *model) error {
		return e.withModel(ctx, update.Spec.From.Model, func(current *model) error {
			e.Job = fresh.Job
			e.setCurrent(current)
			d := asTest(fresh.Job.Spec.Data, update.Spec.Data.Train...)
			d.Root = update.Spec.Data.Root
			if window := update.Spec.Data.LabelDelay; window != nil && !window.Waits() { // the files repeat what both have learned
				d.LabelDelay = update.Spec.Data.Checking(job.MaturedRecords).LabelDelay
			}
			c.Scores = "it has other tasks or fields than the current one"
			if len(e.shared) == 0 {
				return nil
			}
			was, now, err := e.scoreBoth(ctx, fresh, d, "test")
			if was != nil {
				c = outcome(was, now)
			}
			return err
		})
	})
	return c, err
}

// outcome prefers the AUC to the loss, because the update sets the level of the predictions anew.
func outcome(was, now *scored) Contest {
	const scores = "its %s on the new records is %.4f, and that of the current model %.4f"
	if now.head.Plain && !math.IsNaN(now.AUC) {
		worse := was.AUC-now.AUC > max(closeAUC, sigmas*was.AUCError(now.Score))
		return Contest{now.AUC > was.AUC, fmt.Sprintf(scores, "AUC", now.AUC, was.AUC), !worse}
	}
	// A day with one label tells only which model has the lower level.
	worse := !now.head.Plain && now.LogLoss-was.LogLoss > max(closeLoss*was.LogLoss, sigmas*was.LogLossError(now.Score))
	return Contest{now.LogLoss < was.LogLoss, fmt.Sprintf(scores, "loss", now.LogLoss, was.LogLoss), !worse}
}
