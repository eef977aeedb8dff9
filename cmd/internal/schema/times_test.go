package schema

import (
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestHeldOutSplitsDoNotGrowBeyondTenMillionRecords(t *testing.T) {
	t.Parallel()
	for records, want := range map[int64]float64{0: 0.1, 100_000_000: 0.1, 130_000_000: 0.076, 4_200_000_000: 0.0023} {
		if got := heldOutShare(records); got != want {
			t.Errorf("%d records: a share of %v, want %v", records, got, want)
		}
	}
	tables := drawn("y item date", 1000, func(r *rand.Rand, i int) []any { return []any{r.IntN(2), r.IntN(9), day(i)} })
	tables.Train.Estimated = 1_000_000_000
	for clock, want := range map[string]job.Holdout{
		"":     {Valid: 0.01, Test: 0.01},
		"date": {Column: "date", ValidFrom: day(980), TestFrom: day(990), Updates: 0.1},
	} {
		o := Options{Label: "y", Types: map[string]string{"item": "categorical"}, Columns: map[string]string{"time": clock}}
		o.Data = job.Data{Format: job.FormatCSV, Train: []string{"a.csv"}}
		d, err := New(tables, o)
		if err != nil {
			t.Fatal(err)
		}
		if *d.data.Holdout != want {
			t.Errorf("the holdout is %+v, want %+v", *d.data.Holdout, want)
		}
	}
}
