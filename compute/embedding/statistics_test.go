package embedding

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/shard"
)

// Two fields share their counters, one of them with a list, and an ordinary field stands between them.
func TestSamplesSeeTheCountsOfOtherFolds(t *testing.T) {
	plan, err := New(Spec{}.WithDefaults(), []model.Column{{Name: model.Linear, Width: 1}},
		[]FieldName{{Name: "rate", Statistic: Target, Counter: "c"}, {Name: "plain"}, {Name: "count", Statistic: Count, Counter: "c"}})
	if err != nil {
		t.Fatal(err)
	}
	s := Samples{N: 4, Keys: []shard.Key{1, 9, 1, 1, 9, 1, 1, 2, 9, 1, 2, 2, 9, 2}, Weights: []float32{1, 3, 1, 1, 3, 1, 0.5, 0.5, 3, 0.5, 0.5, 1, 3, 1},
		Offsets: []int32{0, 1, 2, 3, 4, 5, 6, 8, 9, 11, 12, 13, 14}}
	labels, folds := []float32{1, 1, 0, 1}, []uint8{0, 7, 7, 0}
	rows := TableRows{Grads: make([]float32, 3*CounterWidth)}
	for _, k := range plan.CounterKeys(nil, s)[0] {
		rows.Index = append(rows.Index, int32(slices.Index([]shard.Key{TotalKey, 1, 2}, k)))
	}
	plan.Tally([]TableRows{rows}, s, labels, folds)
	rows.Values = rows.Grads

	// What the third sample, with the values 1 and 2, sees of all records and of each value.
	for _, c := range []struct {
		folds         []uint8
		all, one, two Tally
	}{{folds, Tally{0, 2}, Tally{0, 1}, Tally{0, 1}}, {nil, Tally{1, 3}, Tally{1, 2}, Tally{1, 1}}} {
		var want []float32
		for _, kind := range []string{Target, Count} {
			f, weights := NewFormula(kind, c.all), make([]float32, statisticRows(kind, 1))
			f.Add(weights, c.one, 0.5)
			f.Add(weights, c.two, 0.5)
			if want = append(want, weights...); kind == Target {
				want = append(want, 3)
			}
		}
		var seen Samples
		plan.Expand(&seen, s)
		plan.Weigh(seen, s, []TableRows{rows}, c.folds)
		if got := seen.Weights[seen.Offsets[6]:seen.Offsets[9]]; !slices.Equal(got, want) {
			t.Errorf("with the folds %v the weights are %v, want %v", c.folds, got, want)
		}
	}
}

func TestAPeriodSeesOnlyTheEarlierOnes(t *testing.T) {
	row := make([]float32, CounterWidth)
	for fold := range Folds {
		row[2*fold], row[2*fold+1] = 1, float32(fold)
	}
	for period, want := range map[uint8]Tally{0: {0, 0}, 3: {3, 3}, 7: {7, 21}} {
		if got := tallyWithout(row, Period+period); got != want {
			t.Errorf("period %d sees %v, want %v", period, got, want)
		}
	}
}
