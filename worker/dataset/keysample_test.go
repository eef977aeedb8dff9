package dataset

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

func TestAKeySampleHasTheKeysOfTheLowestLevelThatFits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pool := make([]shard.Key, 40_000)
	for i := range pool {
		pool[i] = shard.Key(r.Uint64())
	}
	for _, limit := range []int{1, 16, 100, 1 << 10, sampledMax} {
		sample, met := keySample{limit: limit}, map[shard.Key]bool{}
		for range 50 {
			keys := make([]shard.Key, r.IntN(1500))
			for i := range keys {
				keys[i] = pool[r.IntN(1+r.IntN(len(pool)))]
				met[keys[i]] = true
			}
			sample.addAll(keys)
		}
		want, step := slices.Sorted(maps.Keys(met)), shard.Key(1)
		for len(want) > limit {
			step *= 2
			want = slices.DeleteFunc(want, func(k shard.Key) bool { return k%step != 0 })
		}
		if got := slices.Sorted(slices.Values(sample.keys())); !slices.Equal(got, want) || 1<<sample.level != step {
			t.Errorf("limit %d: %d keys at level %d, want the %d multiples of %d", limit, len(got), sample.level, len(want), step)
		}
		of, lack := sample.compare(unitValues{pool, slices.Repeat([]int32{3}, len(pool))})
		covered := slices.DeleteFunc(slices.Clone(pool), func(k shard.Key) bool { return k%step != 0 })
		if of != int64(3*len(covered)) || lack != int64(3*(len(covered)-len(want))) {
			t.Errorf("limit %d: it lacks %d of %d occurrences, but has %d of %d keys", limit, lack, of, len(want), len(covered))
		}
	}
}
