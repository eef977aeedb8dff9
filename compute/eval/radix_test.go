package eval

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPairsAreSortedAsNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, weights := range []int{1, 3} {
		var a Accumulator
		for range 5 * radixMin {
			a.AddWeighted(float32(r.IntN(3000))/3000, float32(r.IntN(2)), float32(1+r.IntN(weights)), nil)
		}
		want := slices.Sorted(slices.Values(a.pairs))
		if sortPairs(a.pairs); !slices.Equal(a.pairs, want) {
			t.Errorf("pairs with %d different weights are out of order", weights)
		}
	}
}
