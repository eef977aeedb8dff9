package trainer

import (
	"iter"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
)

// statisticsCacheBytes bounds a StatisticsCache. Larger data have few epochs, and go without one.
const statisticsCacheBytes = 32 << 20

// StatisticsCache keeps the count and target statistics of training records from one epoch to the next. The counters do
// not change after the first epoch, so later ones need neither pull them nor compute the same numbers again. It serves
// the Trainers of one worker, and has the run of the last one. The zero value is ready to use.
type StatisticsCache struct {
	mu   sync.Mutex
	last *recordStatistics
	// rowless is settled by the first epoch too.
	rowless *rowless
}

// recordStatistics are the statistics of one run's records, by row number.
type recordStatistics struct {
	run, start uint64
	fields     []int // those with statistics
	width      int   // of all their weights

	mu      sync.Mutex // guards what follows
	known   []bool
	weights []float32 // [records, width]
}

// of returns the statistics of a Trainer's run, or nil if they may change or are too many.
func (c *StatisticsCache) of(t *Trainer) *recordStatistics {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last != nil && c.last.run == t.cfg.Run && c.last.start == t.cfg.Start {
		return c.last
	}
	c.last = nil
	if j := t.cfg.Job; j.Async() || j.Spec.Search != nil || j.Spec.Data.InTime() || slices.ContainsFunc(t.plan.Counters, t.losesRows) {
		return nil
	}
	r := &recordStatistics{run: t.cfg.Run, start: t.cfg.Start}
	for _, counter := range t.plan.Counters {
		for _, s := range counter.Statistics {
			if r.width += len(s.Rows); s.At == 0 {
				r.fields = append(r.fields, s.Field)
			}
		}
	}
	if n := t.train.Rows() * int64(r.width); n > 0 && 4*n <= statisticsCacheBytes {
		r.known, r.weights = make([]bool, t.train.Rows()), make([]float32, n)
		c.last = r
	}
	return c.last
}

// numberRecords sets the row numbers of a lane, if there is a cache and the lane reads counters that are complete.
func (t *Trainer) numberRecords(s *slot) {
	c := &s.statistics
	if c.cache = nil; t.cached == nil {
		return
	}
	if t.hasCounted(s.step) {
		c.cache, c.records = t.cached, t.order.RowNumbers(c.records[:0], t.cfg.Job.Spec.Train.Seed, s.epoch, s.lo, s.hi)
	}
}

// recall sets the statistics of expanded samples, if it has those of all their records.
func (r *recordStatistics) recall(s embedding.Samples, records []uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(records, func(n uint64) bool { return !r.known[n] }) {
		return false
	}
	for own, kept := range r.pairs(s, records) {
		copy(own, kept)
	}
	return true
}

func (r *recordStatistics) keep(s embedding.Samples, records []uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for own, kept := range r.pairs(s, records) {
		copy(kept, own)
	}
	for _, n := range records {
		r.known[n] = true
	}
}

// pairs yields the weights of every statistic of every sample, with their place in the cache.
func (r *recordStatistics) pairs(s embedding.Samples, records []uint64) iter.Seq2[[]float32, []float32] {
	return func(yield func(own, kept []float32) bool) {
		for i, n := range records {
			offsets, kept := s.Offsets[i*((len(s.Offsets)-1)/s.N):], r.weights[int(n)*r.width:]
			for _, f := range r.fields {
				own := s.Weights[offsets[f]:offsets[f+1]]
				if !yield(own, kept) {
					return
				}
				kept = kept[len(own):]
			}
		}
	}
}
