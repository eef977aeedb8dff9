package engine

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

func filled(t interface {
	Fatal(...any)
	Cleanup(func())
}, most, width int, add func(*filling)) *rows {
	all, err := layout{{most, width}}.inMemory(func(to []*filling) error { add(to[0]); return nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(all[0].close)
	return all[0]
}

// TestRowsAreFound, and no others, wherever their keys lie: evenly, all at one end, next to each other.
func TestRowsAreFound(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for name, key := range map[string]func() uint64{
		"even": rng.Uint64, "low": func() uint64 { return rng.Uint64N(5000) }, "high": func() uint64 { return math.MaxUint64 - rng.Uint64N(5000) },
	} {
		for _, n := range []int{0, 1, 4, 5, 6, 300, 3000} {
			for _, width := range []int{1, 3, 17} {
				var keys []shard.Key
				for range n {
					keys = append(keys, shard.Key(key()))
				}
				slices.Sort(keys)
				keys = slices.Compact(keys)
				r := filled(t, len(keys), width, func(f *filling) {
					row := make([]float32, width)
					for i, k := range keys {
						for j := range row {
							row[j] = float32(i*width + j)
						}
						if !f.add(k, row) {
							t.Fatalf("%s: row %d of %d is refused", name, i, n)
						}
					}
					if f.add(math.MaxUint64, row) {
						t.Errorf("%s: there is room for more than %d rows", name, len(keys))
					}
				})
				ask := []shard.Key{0, math.MaxUint64}
				for range 500 {
					ask = append(ask, shard.Key(key()))
					if len(keys) > 0 {
						ask = append(ask, keys[rng.IntN(len(keys))])
					}
				}
				found, got := make([]int32, len(ask)), make([]float32, width)
				first := make([]float32, len(ask))
				new(search).look(r, found, first, ask)
				for i, k := range ask {
					at, ok := slices.BinarySearch(keys, k)
					if ok != r.has(k) || ok != (found[i] >= 0) {
						t.Fatalf("%s, %d rows of %d: key %x is there: %v", name, n, width, k, !ok)
					}
					if !ok {
						continue
					}
					got[0] = first[i]
					copy(got[1:], r.rest(found[i]))
					for j, v := range got {
						if v != float32(at*width+j) {
							t.Fatalf("%s, %d rows of %d: element %d of row %d is %v", name, n, width, j, at, v)
						}
					}
				}
			}
		}
	}
}
