package artifact

import (
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

// BenchmarkSort sorts rows of 16 weights whose keys come in any order, as servers give them.
func BenchmarkSort(b *testing.B) {
	const width, part, parts = 16, 1 << 14, 90
	r := rand.New(rand.NewPCG(1, 2))
	keys, weights := make([]shard.Key, part*parts), make([]float32, part*width)
	for i := range keys {
		keys[i] = shard.Key(r.Uint64())
	}
	s := sorter{dir: b.TempDir(), memory: sortMemory}
	for b.Loop() {
		s.begin(width)
		for i := 0; i < len(keys); i += part {
			if err := s.add(keys[i:i+part], weights); err != nil {
				b.Fatal(err)
			}
		}
		if err := s.finish(func(shard.Key, []float32) error { return nil }); err != nil {
			b.Fatal(err)
		}
		if err := s.close(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(part*parts*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}
