package engine

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/shard"
)

// Whether keys are spread or crowd into a few buckets, a walk copies all rows but those that are replaced.
func TestWalkCopiesTheRowsThatStay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := slices.Sorted(slices.Values(rapid.SliceOfDistinct(rapid.Uint64(), rapid.ID).Draw(t, "keys")))
		w := walk{rows: filled(t, len(keys), 2, func(f *filling) {
			for i, k := range keys {
				f.add(shard.Key(k), []float32{float32(i), -float32(i)})
			}
		})}
		replaced := rapid.SliceOfN(rapid.Bool(), len(keys), len(keys)).Draw(t, "replaced")
		copied := filled(t, len(keys), 2, func(f *filling) {
			for i, k := range keys {
				if replaced[i] {
					w.copyBelow(f, shard.Key(k), false, make([]float32, 2))
				}
			}
			w.copyBelow(f, 0, true, make([]float32, 2))
		})
		for i, k := range keys {
			row, first := copied.find(shard.Key(k), copied.home(shard.Key(k)))
			if replaced[i] != (row < 0) || row >= 0 && (first != float32(i) || copied.rest(row)[0] != -first) {
				t.Fatalf("key number %d, replaced %t, has row %d", i, replaced[i], row)
			}
		}
	})
}
