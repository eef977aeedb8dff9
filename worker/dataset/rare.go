package dataset

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// rareSample is of how many values of a field the occurrences are counted. The default of min_count and the sizes of sketches follow from them, so
// the sample is the same whether or not workers share the first pass.
const rareSample = 1 << 10

// countOccurrences counts those of the sampled values in column at of a unit. w.mu is held.
func (w *words) countOccurrences(b *block.Block, at int) {
	if b.Index == nil {
		for r := range b.Rows {
			lo, hi := b.Span(r, at)
			for _, k := range b.Keys[lo:hi] {
				w.occurrences.add(k, 1)
				w.counted[0].add(k, 1)
			}
		}
		return
	}
	eachDifferent(b, at, func(k shard.Key, times int64) {
		w.occurrences.add(k, times)
		w.counted[0].add(k, times)
	})
}

var timesRooms = sync.Pool{New: func() any { return new([]int32) }}

// eachDifferent calls f with each different value of a field and its occurrences, in a block with an index.
func eachDifferent(b *block.Block, at int, f func(k shard.Key, times int64)) {
	room := timesRooms.Get().(*[]int32)
	defer timesRooms.Put(room)
	different := b.Different(at)
	times := slices.Grow((*room)[:0], len(different))[:len(different)]
	*room = times
	clear(times)
	for i := at; i < len(b.Index); i += b.Fields {
		times[b.Index[i]]++
	}
	for i, k := range different {
		f(k, int64(times[i]))
	}
}

// classes estimates how many values there are of each job.CountClass.
func (c *keyCounts) classes() []int64 {
	values := make([]int64, job.CountClasses)
	for _, times := range c.times {
		if times > 0 {
			values[job.CountClass(times)] += 1 << c.level
		}
	}
	return values
}
