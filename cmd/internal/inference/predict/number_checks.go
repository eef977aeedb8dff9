package predict

import (
	"context"

	"github.com/fathom-train/fathom/worker/dataset"
)

// The numbers are checked in so many runs of so many records, spread over all.
const checkedRuns, checkedRun = 8, 256

// checkNumbers notes the numeric fields and dense inputs that are missing, or have other sizes than in training.
func (p *Predictions) checkNumbers(ctx context.Context, records *dataset.Split) error {
	checks := dataset.NumberChecks(p.source, p.models.Members[0].Manifest.MissingShares())
	if len(checks) == 0 || p.metricsOnly {
		return nil
	}
	sample, err := records.RawSample(ctx, checkedRuns, checkedRun)
	for _, c := range checks {
		if wrong := c.Scored(c.InSample(sample)); wrong != "" {
			p.misfits = append(p.misfits, dataset.Notice{Text: wrong})
		}
	}
	return err
}

// numbersFit reports whether checkNumbers would find nothing in the n records that were taken.
func (f *Few) numbersFit(n int) bool {
	numbers := make([]float32, n)
	for _, c := range f.checks {
		for r := range numbers {
			numbers[r] = c.Taken(f.values, r)
		}
		if c.Scored(numbers) != "" {
			return false
		}
	}
	return true
}
