package network

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// TestRanksAreExactWhereTheyCount compares with plain loops. Items with high numbers suit the users better, so a part must be an even sample.
func TestRanksAreExactWhereTheyCount(t *testing.T) {
	t.Parallel()
	const items, width, k, scale = 20_000, 4, 10, 5
	random := rand.New(rand.NewPCG(1, 2))
	vector := func(first float32) []float32 { // products of sixteenths are exact, and some tie
		return []float32{first, float32(random.IntN(17)-8) / 16, float32(random.IntN(17)-8) / 16, float32(random.IntN(17)-8) / 16}
	}
	catalog := &dataset.Items{Places: map[shard.Key]int32{}}
	var vectors []float32
	for item := range items {
		catalog.Places[shard.Key(item+1)] = int32(item)
		vectors = append(vectors, vector(float32(item*128/items)/256)...)
	}
	b := &dataset.Batch{N: 100, Fields: 2, Offsets: []int32{0}}
	var towers []float32
	var places, losses []float64
	for record := range b.N {
		user := vector(0.5)
		scores := make([]float64, items)
		order := make([]int, items)
		for item := range items {
			order[item] = item
			for d, x := range user {
				scores[item] += float64(x * vectors[item*width+d])
			}
		}
		slices.SortStableFunc(order, func(a, b int) int { return int(1e6 * (scores[b] - scores[a])) })
		seen, own := order[0], order[1+record*record*record/60]
		place, sum := 0.0, 0.0
		for _, item := range order[1:] {
			sum += math.Exp(scale * (scores[item] - scores[own]))
			if scores[item] >= scores[own] {
				place++
			}
		}
		places = append(places, place)
		losses = append(losses, math.Log(sum))
		b.Keys = append(b.Keys, shard.Key(own+1), shard.Key(seen+1), shard.Key(seen+1))
		b.Offsets = append(b.Offsets, int32(3*record+1), int32(3*record+3))
		towers = slices.Concat(towers, user, user)
	}
	for _, parts := range []int{1, 7} {
		r := &Ranker{Items: catalog, seen: []int{1}, scale: scale, exact: k, parts: parts, width: width, vectors: vectors, counts: make([]int32, items)}
		ranks := r.rank(towers, b)
		for record, want := range places {
			place, loss := float64(ranks[4*record]), float64(ranks[4*record+3])
			placeOff, lossOff := 0.0, 1e-4
			if parts > 1 && want > k {
				placeOff = 4 * math.Sqrt(want*float64(parts))
				lossOff = 0.15
			}
			if math.Abs(place-want) > placeOff || (place <= k) != (want <= k) || math.Abs(loss-losses[record]) > lossOff || ranks[4*record+2] != items-1 {
				t.Errorf("in %d parts, record %d has %v, want the place %v and the loss %.4f", parts, record, ranks[4*record:][:4], want, losses[record])
			}
		}
	}
}
