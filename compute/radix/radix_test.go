package radix

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortAgreesWithAStableSortOfTheNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	numbers := []float64{0, math.Copysign(0, -1), 0, math.Inf(1), math.Inf(-1)}
	for range 5000 {
		numbers = append(numbers, r.NormFloat64(), float64(r.IntN(20)-10))
	}
	for name, key := range map[string]func(x *float64) uint64{
		"64 bits": func(x *float64) uint64 { return Of64(*x) },
		"32 bits": func(x *float64) uint64 {
			*x = float64(float32(*x))
			return uint64(Of32(float32(*x)))
		},
	} {
		own := slices.Clone(numbers)
		var got []Entry
		for i := range own {
			got = append(got, Entry{key(&own[i]), int32(i)})
		}
		want := slices.Clone(got)
		slices.SortStableFunc(want, func(a, b Entry) int { return cmp.Compare(own[a.Place], own[b.Place]) })
		Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: the orders differ", name)
		}
	}
}
