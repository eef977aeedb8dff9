package strategy

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestCheapestIsTheBestOfAll compares with every combination. Where sizes are cut into steps, each table may waste one.
func TestCheapestIsTheBestOfAll(t *testing.T) {
	t.Parallel()
	var best func(offers [][]Offer, limit int64) float64
	best = func(offers [][]Offer, limit int64) float64 {
		if len(offers) == 0 {
			return 0
		}
		least := math.Inf(1)
		for _, o := range offers[0] {
			if o.Size <= limit {
				least = min(least, o.Loss+best(offers[1:], limit-o.Size))
			}
		}
		return least
	}
	rng := rand.New(rand.NewPCG(1, 1))
	for round := range 200 {
		offers, limit, unit := make([][]Offer, 5), int64(0), int64(1+round%2*100_000)
		for f := range offers {
			least := rng.Int64N(unit << f)
			offers[f] = []Offer{{least, 1}}
			for range 3 {
				offers[f] = append(offers[f], Offer{least + rng.Int64N(10*unit<<f), rng.Float64()})
			}
			limit += offers[f][1].Size
		}
		var sum Offer
		for f, i := range Cheapest(offers, limit) {
			sum = Offer{sum.Size + offers[f][i].Size, sum.Loss + offers[f][i].Loss}
		}
		if want := best(offers, limit-limit/shelves*6); sum.Size > limit || sum.Loss > want+1e-9 {
			t.Fatalf("%v within %d: %v, the best has %v", offers, limit, sum, want)
		}
	}
}
