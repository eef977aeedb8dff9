package fsm

import (
	"math"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// BenchmarkAdd adds two pushes of 6,000 rows of 17 gradients, two thirds of them of the
// same keys, and 150,000 gradients of a dense tensor.
func BenchmarkAdd(b *testing.B) {
	const rows, width, dense = 6000, 17, 150000
	push := func(lane uint16) [][]byte {
		p := wire.NewPush(wire.PushID{Factor: 1, Run: run, Step: 1, Lane: lane})
		keys := make([]shard.Key, rows)
		for i := range keys {
			at := i
			if i%3 == 0 {
				at += int(lane) * rows
			}
			keys[i] = shard.Key(at) * (math.MaxUint64 / (2 * rows))
		}

		slices.Sort(keys)
		p.Rows(0, width, keys, make([]uint32, rows), noise(rows*width, uint64(lane)))
		p.Dense(1, noise(dense, 9+uint64(lane)))
		return p.Chunks()
	}
	lower, upper := push(0), push(1)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := addPushes(lower, upper); err != nil {
			b.Fatal(err)
		}
	}
}
