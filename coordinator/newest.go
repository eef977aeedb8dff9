package coordinator

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
)

// A job with an event log has two more stages after its best validation. First a worker fits the blend on the held-out events and
// measures it, as an evaluation of one block. Then the model trains on those events. A warm start has only these two stages.

// onNewest reports whether the last stage has begun.
func (p *position) onNewest() bool { return len(p.status.GetRecommender()) > 0 }

// fittedBlend is the JSON of a report.Recommender.
type fittedBlend struct{ text []byte }

func blendOf(text []byte) ([]float32, error) {
	var found struct{ Blend []float32 }
	if err := json.Unmarshal(text, &found); err != nil || len(found.Blend) != job.BlendWeights {
		return nil, errors.Join(errors.New("the fitted blend lacks its weights"), err)
	}
	return found.Blend, nil
}

func (f *fittedBlend) parse(b *proto.EvaluationBlock) (func() bool, error) {
	_, err := blendOf(b.GetScores())
	return func() bool { f.text = b.GetScores(); return true }, err
}

func (*fittedBlend) merge(*model.Head) error { return nil }

// blended begins the last stage once the blend is there.
func (l *leader) blended(r *run, now time.Time) *write {
	if !r.evaluation.merged || r.checkpoints.attempt != nil && !r.checkpoints.attempt.committing { // it must get the position of this stage
		return nil
	}
	return l.move(r, now, func(p *position) {
		s := p.status
		s.Recommender, p.start, p.factor = r.evaluation.found.(*fittedBlend).text, p.lastStep, 1
		p.lastStep, p.split = p.start+uint64(p.sequence(r.job).Stop(0)), ""
		s.Phase, s.LearningRateFactor, s.Epoch = proto.Phase_PHASE_TRAINING, 1, max(1, s.GetEpoch())
		s.Step, s.FirstStep, s.Steps = p.start, p.start, p.start+uint64(p.sequence(r.job).Steps())
	})
}
