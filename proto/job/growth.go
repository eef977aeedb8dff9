package job

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/proto/text/show"
)

const (
	autoDoublings     = "train.batch_doublings"
	autoDoublingSteps = "train.batch_doubling_steps"

	doublingsMax = 10
)

// Growth returns how the batch grows. That of a warm start does not: a trained model needs no small batches, and one job
// file serves both the first day and the later ones.
func (j *Job) Growth() optim.Growth {
	t := &j.Spec.Train
	if t.BatchDoublings <= 0 || j.Spec.From != nil {
		return optim.Growth{}
	}
	return optim.Growth{Doublings: min(t.BatchDoublings, doublingsMax), Steps: t.BatchDoublingSteps} // also before the job is validated
}

// BatchAt returns the batch size of a step, counted from 1.
func (j *Job) BatchAt(step int64) int { return j.Spec.Train.BatchSize >> j.Growth().Halvings(step) }

// BatchStage is consecutive steps with one batch size. The last step of an epoch, or of a file in time order, may have
// fewer records.
type BatchStage struct {
	Batch int
	Steps int64
}

// BatchStages returns all steps of a training on so many records, in their order.
func (j *Job) BatchStages(records int64) (stages []BatchStage) {
	g, done := j.Growth(), int64(0)
	for i := range g.Doublings {
		end := (i + 2) * g.Steps
		stages, done = append(stages, BatchStage{j.BatchAt(end), end - done}), end
	}
	return append(stages, BatchStage{j.Spec.Train.BatchSize, j.Steps(records) - done})
}

// cannotGrow names the setting that keeps the batch from growing, and why; it is empty if there is none.
func (j *Job) cannotGrow() string {
	switch {
	case j.Spec.Search != nil:
		return "spec.search, whose stages count steps of one size"
	case j.Async():
		return "mode async, where every lane is a small batch already"
	case j.Spec.Data.Retrieval() != nil:
		return "retrieval, where the size of a lane is the number of negatives"
	case j.averages():
		return "spec.train.average_weights, which needs equal numbers of steps between validations"
	}
	return ""
}

func (c *checker) growth(j *Job) {
	switch t := &j.Spec.Train; {
	case j.Growth().Doublings == 0:
	case j.cannotGrow() != "":
		c.fault("spec."+autoDoublings, "does not go with %s: leave it out", j.cannotGrow())
	case t.BatchDoublingSteps == 0:
		c.fault("spec."+autoDoublingSteps, "is required by batch_doublings")
	case j.BatchAt(1) < t.Lanes && !slices.Contains(j.Spec.Auto, autoBatchSize): // which is only a guess so far
		c.fault("spec."+autoDoublings, "the first batch would have %d records, which %d lanes cannot share: lower it, or raise batch_size", j.BatchAt(1), t.Lanes)
	}
}

// Check refuses data that end before the batch has its full size. Their last batch may be too small to be divided.
func (s *Sequence) Check() error {
	if s.growth.Steps == 0 || s.PerEpoch() == 0 {
		return nil
	}
	_, part := s.Place(1)
	what := "an epoch"
	if len(s.rows) > 2 {
		what = "the first file"
	}
	if needs := s.growth.Steps * s.batch; needs > s.rows[part] {
		return fmt.Errorf("spec.%s: the batch would grow for %s records, and %s has only %s: lower it or batch_size, or set batch_doublings to 0",
			autoDoublingSteps, show.Grouped(needs), what, show.Grouped(s.rows[part]))
	}
	return nil
}
