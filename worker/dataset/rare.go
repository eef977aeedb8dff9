package dataset

import (
	"github.com/fathom-train/fathom/coordinator/job"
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
	different := b.Different(at)
	for i, times := range timesOf(b, at) {
		w.occurrences.add(different[i], times)
		w.counted[0].add(different[i], times)
	}
}

// timesOf counts the occurrences of each different value of a field, in a block with an index.
func timesOf(b *block.Block, at int) []int64 {
	times := make([]int64, len(b.Different(at)))
	for i := at; i < len(b.Index); i += b.Fields {
		times[b.Index[i]]++
	}
	return times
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
