package gate

import (
	"context"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Comparison is the outcome of a champion/challenger test on files that neither model has seen. The champion is a follower's
// current model, and the challenger is a retrained one.
type Comparison struct {
	// Wins says that the challenger is better, and Scores gives the reason in words.
	Wins   bool   `json:"wins"`
	Scores string `json:"scores"`
	// Close says that the challenger is not clearly worse. That is enough if it has learned a correction, which an AUC hardly shows.
	Close bool `json:"close,omitempty"`
}

// Compare scores the training files of an update with the champion, which the update continues, and with the challenger in the
// checkpoint retrained. The outcome is stored in that checkpoint, so another node can compute it.
// elsewhere is as in Candidate.
func Compare(ctx context.Context, update *job.Job, retrained string, elsewhere bool) (c Comparison, err error) {
	return once(ctx, retrained, "contest-"+update.Metadata.Name+".json", func() (Comparison, error) {
		c, err := compare(ctx, update, retrained)
		if isInput(err) && !elsewhere { // the update will report what is wrong with its files
			return Comparison{Scores: "the new files cannot be scored: " + err.Error()}, nil
		}
		return c, err
	})
}

func compare(ctx context.Context, update *job.Job, retrained string) (c Comparison, err error) {
	e := new(examination)
	err = e.withModel(ctx, retrained, func(challenger *probe.Model) error {
		return e.withModel(ctx, update.Spec.From.Model, func(champion *probe.Model) error {
			e.Job = challenger.Job
			e.setCurrent(champion)
			d := asTest(challenger.Job.Spec.Data, update.Spec.Data.Train...)
			// The update continues from the winner with today's side tables, so both read those.
			d.Root, d.Copies, champion.Job.Spec.Data.Copies = update.Spec.Data.Root, job.Copies{}, job.Copies{}
			if window := update.Spec.Data.LabelDelay; window != nil && !window.Waits() { // the files repeat what both have learned
				d.LabelDelay = update.Spec.Data.Checking(job.MaturedRecords).LabelDelay
			}
			c.Scores = "it has other tasks or fields than the current one"
			if len(e.shared) == 0 {
				return nil
			}
			both, err := e.scoreBoth(ctx, champion, challenger, d, "test")
			if both != nil {
				c = outcome(both.was, both.now)
			}
			return err
		})
	})
	return c, err
}

// outcome prefers the AUC to the loss, because the update sets the level of the predictions anew.
func outcome(was, now *scored) Comparison {
	const scores = "its %s on the new records is %.4f, and that of the current model %.4f"
	if now.head.Plain && !math.IsNaN(now.AUC) {
		worse := was.AUC-now.AUC > max(closeAUC, sigmas*was.AUCError(now.Score))
		return Comparison{now.AUC > was.AUC, fmt.Sprintf(scores, "AUC", now.AUC, was.AUC), !worse}
	}
	// A day with one label tells only which model has the lower level.
	worse := !now.head.Plain && now.LogLoss-was.LogLoss > max(closeLoss*was.LogLoss, sigmas*was.LogLossError(now.Score))
	return Comparison{now.LogLoss < was.LogLoss, fmt.Sprintf(scores, "loss", now.LogLoss, was.LogLoss), !worse}
}
