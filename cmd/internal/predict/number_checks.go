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
		numbers := c.InSample(sample)
		wrong := c.Scored(numbers)
		if zeros := c.Zeros(numbers); wrong == "" && zeros != "" && dataset.OfManyUsers(p.source, sample) {
			wrong = zeros
		}
		if wrong != "" {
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
		if c.Scored(numbers)+c.Zeros(numbers) != "" {
			return false
		}
	}
	return true
}
