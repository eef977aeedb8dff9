package derive

import (
	"maps"
	"math"
	"math/rand/v2"
	"testing"
)

func TestAHistogramCountsTheNumbersOfBlocksByTheirLeadingBits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, limit := range []int{50, 100_000} {
		h := Histogram{Limit: limit}
		var all []float32
		for range 20 {
			numbers := []float32{float32(math.NaN()), float32(math.Copysign(0, -1))}
			for range r.IntN(900) {
				numbers = append(numbers, float32(r.IntN(1+r.IntN(3000))-20)/4)
			}
			h.AddBlock(numbers, nil)
			all = append(append(all, 0), numbers[2:]...)
		}
		want, got, largest := map[uint32]Cell{}, map[uint32]Cell{}, float32(0)
		for _, x := range all {
			key := math.Float32bits(x) >> h.Level
			c, met := want[key]
			if !met || x < c.Least {
				c.Least = x
			}
			c.Count++
			want[key], largest = c, max(largest, x)
		}
		for _, c := range h.Cells {
			got[math.Float32bits(c.Least)>>h.Level] = c
		}
		if !maps.Equal(got, want) || len(h.Cells) != len(want) || len(want) > limit || h.Largest != largest {
			t.Errorf("limit %d: %d cells up to %v, want %d up to %v with the counts of a map", limit, len(h.Cells), h.Largest, len(want), largest)
		}
	}
}
