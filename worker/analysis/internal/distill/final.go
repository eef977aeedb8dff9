package distill

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/job"
)

// Adopt returns a shape of the measured model as one of the teacher, whose tables it then reads.
func (t *Teacher) Adopt(ctx context.Context, measured *Net) (*Net, error) {
	j, err := job.FromJSON(measured.Spec)
	if err != nil {
		return nil, err
	}
	j.Spec.Data.Events, j.Spec.Data.Learned = t.Job.Spec.Data.Events, t.Job.Spec.Data.Learned
	n, err := newNet(j, measured.Shape)
	if err != nil {
		return nil, err
	}
	n.Dense = cloned(n.Dense)
	t.level(n)
	if t.scant {
		return n, nil
	}
	return n, t.tune(ctx, n, 0)
}
