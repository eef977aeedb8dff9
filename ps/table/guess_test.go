package table

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

// The index passes through empty segments, full buckets, and searches that wrap around.
func TestVectorGuessesAreThoseOfGo(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	keys := make([]shard.Key, 20_001) // the first one is 0, and has the tag of an empty slot
	for i := range keys[1:] {
		keys[1+i] = shard.Key(rng.Uint64())
	}
	var x index
	defer x.release()
	got := make([]uint32, len(keys))
	want := make([]uint32, len(keys))
	for row, k := range keys {
		if row%500 == 0 {
			x.guessAll(got, keys)
			x.guessEach(want, keys)
			if !slices.Equal(got, want) || slices.Contains(got[:row], none) {
				t.Fatalf("with %d rows, the guesses differ or lack a row", row)
			}
		}
		x.insert(spread(k), uint32(row))
	}
}
