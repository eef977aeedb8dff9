package explain

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// A linear baseline that is trained on a sample would flatter the model, so it gets all training records or there is none. These
// bounds keep its cost to a few percent of the training's. They depend only on the job and its data, as the publishing gate's verdict must.
const (
	// baselineRecords bounds the records of each split.
	baselineRecords = 400_000
	// The training records may have epochValues for each epoch that the model has trained, and baselineValues in all.
	epochValues, baselineValues = 2_500_000, 16_000_000
)

var errTooManyValues = errors.New("the records have too many values for a linear baseline")

// Baseline trains the linear baseline of a job that has been trained, and scores it on the splits on which the model has scores.
// It returns nil if the job gets none. The job's transforms must be fitted.
func Baseline(ctx context.Context, r *report.Result, j *job.Job) (_ *report.Linear, err error) {
	d := j.ForScoring().Spec.Data
	if j.Spec.From != nil || len(d.Tasks)+len(d.Dense) > 0 { // it would see less than the model, or predict something else
		return nil, nil
	}
	epochs := j.Spec.Train.Epochs
	if len(r.Epochs) > 0 {
		epochs = int(r.Epochs[len(r.Epochs)-1].Epoch)
	}
	records, splits := int(float64(r.Splits["train"])/d.NegativeRate), comparedSplits(r)
	l := newBaseline(d.ResolvedFields(), records, min(epochs*epochValues, baselineValues))
	if len(splits) == 0 || max(records, int(r.Splits["valid"]), int(r.Splits["test"])) > baselineRecords || l.leastValues() > l.room {
		return nil, nil
	}
	data, err := dataset.NewSampler(d, dataset.FindInventory(ctx, j.Spec.Data, control.Build()))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	switch err := data.Visit(ctx, "train", l.add); {
	case errors.Is(err, errTooManyValues), err == nil && !bothLabels(l.labels):
		return nil, nil
	case err != nil:
		return nil, err
	}
	if err := l.fit(ctx); err != nil {
		return nil, err
	}
	found := &report.Linear{Samples: uint64(len(l.labels)), Scores: map[string]report.Scores{}}
	for _, split := range splits { // valid comes first
		var held scored
		if err := data.Visit(ctx, split, func(b *dataset.Batch) error { return held.add(l, b) }); err != nil {
			return nil, err
		}
		if split == "valid" && j.Spec.Calibration.Method == job.CalibrationPlatt {
			l.calibrate(&held)
		}
		found.Scores[split] = l.measure(&held)
	}
	return found, nil
}
