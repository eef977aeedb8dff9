package gate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/artifact"
)

// Contest is the comparison of a retrained model with a follower's current one, on files that neither has seen.
type Contest struct {
	Wins   bool   `json:"wins"`
	Scores string `json:"scores"`
}

// contestRecords is how many records it takes to replace a model.
const contestRecords = 200

// Compare scores the training files of an update with the model that it continues, and with the retrained one in a checkpoint.
// The outcome is stored there, so another node can compute it. elsewhere is as in Candidate.
func Compare(ctx context.Context, update *job.Job, retrained string, elsewhere bool) (c Contest, err error) {
	name := "contest-" + update.Metadata.Name + ".json"
	text, err := checkpoint.ReadFile(ctx, retrained, name)
	if err == nil && json.Unmarshal(text, &c) == nil || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	c, err = compare(ctx, update, retrained)
	if isInput(err) && !elsewhere { // the update will report what is wrong with its files
		return Contest{Scores: "the new files cannot be scored: " + err.Error()}, nil
	}
	if err != nil {
		return c, err
	}
	return c, artifact.WithBucket(ctx, retrained, func(b checkpoint.Bucket) error {
		return b.Create(ctx, name, func(w io.Writer) error { return json.NewEncoder(w).Encode(c) })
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
	if n := len(now.Losses); n < contestRecords {
		return Contest{Scores: fmt.Sprintf("%d new records are too few to compare it on", n)}
	}
	const scores = "its %s on the new records is %.4f, and that of the current model %.4f"
	if now.head.Plain && !math.IsNaN(now.AUC) {
		return Contest{now.AUC > was.AUC, fmt.Sprintf(scores, "AUC", now.AUC, was.AUC)}
	}
	return Contest{now.LogLoss < was.LogLoss, fmt.Sprintf(scores, "loss", now.LogLoss, was.LogLoss)}
}
