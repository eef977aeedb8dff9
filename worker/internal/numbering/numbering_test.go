package numbering

import (
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

func TestKeysAreNumberedAsByAMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var m Keys
	for _, different := range []uint64{3, 20_000, 100} {
		m.Reset()
		want := map[shard.Key]int32{}
		for range 30_000 {
			k := shard.Key(r.Uint64N(different) << 20)
			if _, known := want[k]; !known {
				if got := m.Find(k); got != -1 {
					t.Fatalf("the new key %d has the number %d", k, got)
				}
				want[k] = int32(len(want))
			}
			if got := m.Add(k); got != want[k] || m.Find(k) != got || m.All[got] != k {
				t.Fatalf("key %d has the number %d, want %d", k, got, want[k])
			}
		}
	}
}
