package coordinator

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Between the best validation of an event log and its final stage, a worker fits the blend on the held-out events and measures
// it, as an evaluation of one block. A warm start has only these two steps.

// fittedBlend is the JSON of a report.Recommender.
type fittedBlend struct{ text []byte }

func blendOf(text []byte) ([]float32, error) {
	var found struct{ Blend []float32 }
	if err := json.Unmarshal(text, &found); err != nil || !job.IsBlend(found.Blend) {
		return nil, errors.Join(errors.New("the fitted blend lacks its weights"), err)
	}
	return found.Blend, nil
}

func (f *fittedBlend) parse(b *proto.EvaluationBlock) (func() bool, error) {
	_, err := blendOf(b.GetScores())
	return func() bool { f.text = b.GetScores(); return true }, err
}

func (*fittedBlend) merge(*model.Head) error { return nil }

// blended begins the final stage once the blend is there. The shards go on as they are.
func (l *leader) blended(r *run, now time.Time) *write {
	if !r.evaluation.merged || r.checkpoints.attempt != nil && !r.checkpoints.attempt.committing { // it must get the position of this stage
		return nil
	}
	var measured *proto.CheckpointInfo
	if !r.job.Spec.Data.Events.Continues {
		if measured = r.checkpointOf(r.position.LastStep); measured == nil {
			return nil
		}
	}
	return r.staged(l.move(r, now, func(p *position) {
		p.status.Recommender = r.evaluation.found.(*fittedBlend).text
		r.enterFinalStage(p, p.LastStep, measured)
		stageFinalTraining.enter(p)
		p.LastStep = r.firstStop(p)
	}))
}
