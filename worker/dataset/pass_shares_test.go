package dataset

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

func TestSharesHaveEveryUnitOnceAndInOrder(t *testing.T) {
	t.Parallel()
	type place struct{ file, first, number int }
	placesOf := func(runs []run) (all []place) {
		for _, r := range runs {
			for i := range r.N {
				all = append(all, place{r.File, r.First + i, r.Number + i})
			}
		}
		return all
	}
	runs := []run{{0, 7, source.Run{First: 7, N: 32}}, {0, 39, source.Run{First: 39, N: 1}}, {1, 40, source.Run{N: 12}}}
	want := placesOf(runs)
	for n := 1; n <= len(want); n++ {
		shares := divideRuns(runs, len(want), n)
		if got := placesOf(slices.Concat(shares...)); !slices.Equal(got, want) {
			t.Fatalf("%d shares have the units %v", n, got)
		}
		for _, share := range shares {
			if units := len(placesOf(share)); units < len(want)/n || units > len(want)/n+1 {
				t.Errorf("one of %d shares has %d of %d units", n, units, len(want))
			}
		}
	}
}
