package distill

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/analysis/probe"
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
	pieces := min(len(records.Pieces), comparedRecords/probe.PieceRows)
	for i := range pieces {
		b, err := t.prepare(ctx, records.Pieces[i*len(records.Pieces)/pieces], nil)
		if err != nil {
			return nil, err
		}
		t.exams = append(t.exams, b)
	}
	return t, nil
}

// Missed returns about what share of the variance of the teacher's outputs a model gets wrong. The model has a shape of the
// teacher, and its counts must have their folds, so that no record sees its own label.
func (t *Teacher) Missed(ctx context.Context, m *probe.Model, shape *Net) (float64, error) {
	student, err := withoutRecords(m)
	if err != nil {
		return 0, err
	}
	wrong, spread := 0.0, tiny
	for _, b := range t.compared() {
		answer, err := student.prepare(ctx, b.Batch, b.folds)
		if err != nil {
			return 0, err
		}
		if len(shape.Folds) > 0 && len(b.folds) > 0 { // the rows have the statistics of all records, this one included
			counted, err := t.prepare(ctx, b.Batch, nil)
			if err != nil {
				return 0, err
			}
			shape.addFolded(answer.logits, counted, -1)
			shape.addFolded(answer.logits, b, 1)
		}
		divergence, _ := t.divergence(b, answer.logits)
		wrong += divergence
		half := b.N / 2 * t.head.Logits // the outputs for another record are twice as far off as their mean
		apart, _ := t.divergence(b, slices.Concat(b.logits[half:], b.logits[:half]))
		spread += float64(apart / 2)
	}
	return wrong / spread, nil
}

// excess returns how much more a removal changes the outputs of the final model than those of the measured one, as a share of
// the loss. The final model has also memorized its records, so only what goes beyond twice as much counts.
func excess(final, measured float64) float64 { return max(0, final-float64(2*measured)) }
