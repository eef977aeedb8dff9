package predict

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// The numbers are checked in so many runs of so many records, spread over all.
const checkedRuns, checkedRun = 8, 256

// checkNumbers notes the columns that are missing more often than in training, or whose numbers have other sizes.
func (p *Predictions) checkNumbers(ctx context.Context) error {
	checks := dataset.ScoringChecks(p.source, p.models.Members[0].Manifest.MissingShares())
	if len(checks) == 0 || p.metricsOnly {
		return nil
	}
	sample, err := p.records.RawSample(ctx, checkedRuns, checkedRun)
	if err != nil {
		return err
	}
	for _, c := range checks {
		numbers := c.InSample(sample)
		wrong := c.Scored(numbers)
		if c.Emptied(numbers) {
			if err := p.refuseEmpty(ctx, c.Column, wrong, sample); err != nil {
				return err
			}
		}
		if zeros := c.Zeros(numbers); wrong == "" && zeros != "" && dataset.OfManyUsers(p.source, sample) {
			wrong = zeros
		}
		if wrong != "" {
			p.misfits = append(p.misfits, dataset.Notice{Text: wrong})
		}
	}
	return nil
}

// refuseEmpty returns the error for a column that has gone empty, unless sound records can look like that: new keys of a side
// table or an event log, the zeros of a sparse format, or the candidates of one user.
func (p *Predictions) refuseEmpty(ctx context.Context, column, wrong string, sample []*dataset.Batch) error {
	d := p.source
	allowed := !p.RefusesEmpty || slices.Contains(p.AllowEmpty, column) || slices.Contains(p.AllowEmpty, "*")
	if allowed || d.Events != nil || job.FormatNamed(d.Format).Sparse() || !dataset.OfManyUsers(d, sample) {
		return nil
	}
	if joined, err := dataset.FromSideTable(ctx, d, column); err != nil || joined {
		return err
	}
	return fault.Input(fmt.Errorf("%s; to score the records without it, pass --allow-empty %q", wrong, column))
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
