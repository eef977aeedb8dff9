package distill

import (
	"context"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Adopt returns a shape of the measured model as one of the teacher, whose tables it then reads.
func (t *Teacher) Adopt(ctx context.Context, measured *Net) (*Net, error) {
	j, err := job.FromJSON(measured.Spec)
	if err != nil {
		return nil, err
	}
	j.Spec.Data.Events, j.Spec.Data.Learned = t.Job.Spec.Data.Events, t.Job.Spec.Data.Learned
	j.Spec.Calibration, j.Spec.Data.Tasks = t.Job.Spec.Calibration, t.Job.Spec.Data.Tasks // the level may have been fitted again
	n, err := newNet(j, measured.Shape)
	if err != nil {
		return nil, err
	}
	n.Dense = cloned(n.Dense)
	n.Folds = slices.Clone(n.Folds)
	t.level(n)
	if !t.examsApart { // nothing would show whether it has only learned these records by heart
		return n, nil
	}
	t.fitFolds(n)
	return n, t.tune(ctx, n, 0)
}

// comparedRecords is on how many records Missed compares two models.
const comparedRecords = 16384

// compared returns about that many, the exams first.
func (t *Teacher) compared() []*batch {
	all := slices.Concat(t.exams, t.lessons)
	return all[:min(len(all), comparedRecords/batchRecords)]
}

// NewExaminer returns a teacher that is only good for Missed, on records that the model has not counted.
func NewExaminer(ctx context.Context, m *probe.Model, records *probe.Records) (*Teacher, error) {
	t, err := withoutRecords(m)
	if err != nil {
		return nil, err
	}
	defer t.whole.FreeCopies()
	pieces := min(len(records.Pieces), comparedRecords/probe.PieceRows)
	for i := range pieces {
		t.exams = append(t.exams, &batch{Batch: records.Pieces[i*len(records.Pieces)/pieces]})
	}
	return t, t.prepare(ctx, t.exams)
}

// Missed returns about what share of the variance of the teacher's outputs a model gets wrong. The model has a shape of the
// teacher, and its counts must have their folds, so that no record sees its own label.
func (t *Teacher) Missed(ctx context.Context, m *probe.Model, shape *Net) (float64, error) {
	student, err := withoutRecords(m)
	if err != nil {
		return 0, err
	}
	type sums struct {
		wrong, apart float64
		err          error
	}
	all := each(student.whole, t.compared(), func(own *Net, b *batch) (s sums) {
		answer := answers.Get().(*batch)
		defer answers.Put(answer)
		answer.Batch, answer.folds = b.Batch, b.folds
		student.index(answer)
		if s.err = student.fill(ctx, own, answer); s.err != nil {
			return s
		}
		if s.err = t.leaveOwnFoldsOut(ctx, answer.logits, b, shape); s.err != nil {
			return s
		}
		s.wrong, _ = t.divergence(b, answer.logits)
		half := b.N / 2 * t.head.Logits // the outputs for another record are twice as far off as their mean
		s.apart, _ = t.divergence(b, slices.Concat(b.logits[half:], b.logits[:half]))
		return s
	})
	wrong, spread := 0.0, tiny
	for _, s := range all {
		if s.err != nil {
			return 0, s.err
		}
		wrong += s.wrong
		spread += float64(s.apart / 2)
	}
	return wrong / spread, nil
}

// answers has the memory of the batches that Missed prepares.
var answers = sync.Pool{New: func() any { return new(batch) }}

// leaveOwnFoldsOut corrects the logits of a shape for a batch. Its rows have the folded statistics of all records, these included.
func (t *Teacher) leaveOwnFoldsOut(ctx context.Context, logits []float32, b *batch, shape *Net) error {
	if len(shape.Folds) == 0 || len(b.folds) == 0 {
		return nil
	}
	counted := &batch{Batch: b.Batch}
	t.index(counted)
	if err := t.weigh(ctx, counted); err != nil {
		return err
	}
	shape.addFolded(logits, counted, -1)
	shape.addFolded(logits, b, 1)
	return nil
}

// excess returns how much more a removal changes the outputs of the final model than those of the measured one, as a share of
// the loss. The final model has also memorized its records, so only what goes beyond twice as much counts.
func excess(final, measured float64) float64 { return max(0, final-float64(2*measured)) }
