package eval

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPairsAreSortedAsNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct{ samples, scores, weights int }{
		{5 * radixMin, 3000, 1}, {5 * radixMin, 3000, 3}, {5 * sortedAtOnce, 1 << 20, 1}, {3 * sortedAtOnce, 1 << 20, 3}, {3 * sortedAtOnce, 1, 1},
	} {
		var plain, grouped Accumulator
		for range c.samples {
			score, label, weight := float32(r.IntN(c.scores))/float32(c.scores), float32(r.IntN(2)), float32(1+r.IntN(c.weights))
			plain.AddWeighted(score, label, weight, nil)
			grouped.AddWeighted(score, label, weight, []uint64{r.Uint64N(100)})
		}
		pairs, members := slices.Sorted(slices.Values(plain.pairs)), slices.SortedFunc(slices.Values(grouped.grouped), member.before)
		plain.sort()
		grouped.sort()
		if !slices.Equal(plain.pairs, pairs) || !slices.Equal(grouped.grouped, members) {
			t.Errorf("%+v: the samples are out of order", c)
		}
	}
}
