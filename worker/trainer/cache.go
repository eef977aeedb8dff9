package trainer

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
)

// Cache keeps what the Trainers of one worker can reuse during a run, because a Trainer ends at every validation. It has the run
// of the last Trainer. The model does not depend on it. The zero value is ready to use.
type Cache struct {
	mu   sync.Mutex
	last *runCache
}

// runCache is what a Cache has of one run.
type runCache struct {
	run, start uint64
	records    *network.RecordCache
	admitted   atomic.Pointer[network.Admitted] // see admitted.go
	buffers    buffers
}

// of returns the part of a Trainer's run, or nil unless there is a cache and the training records are indexed.
func (c *Cache) of(t *Trainer) *runCache {
	if c == nil || !t.net.Indexed() || t.cfg.HeldOut {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || c.last.run != t.cfg.Run || c.last.start != t.cfg.Start {
		c.last = &runCache{run: t.cfg.Run, start: t.cfg.Start, records: network.NewRecordCache(t.cfg.Data.SpareBytes())}
	}
	return c.last
}

// runCache returns the cache if the records come again, or else nil.
func (t *Trainer) runCache() *runCache {
	if t.cfg.Job.Spec.Train.Epochs < 2 {
		return nil
	}
	return t.cfg.Cache.of(t)
}

// keptBuffers returns those that the run's earlier Trainers have left, or new ones. They are tens of megabytes, and each
// page of new memory costs a fault.
func (t *Trainer) keptBuffers() *buffers {
	if cache := t.cfg.Cache.of(t); cache != nil {
		return &cache.buffers
	}
	return new(buffers)
}

// recordCache returns the cache of records if the records come again and their statistics at a version are final, and else nil.
func (t *Trainer) recordCache(version uint64) *network.RecordCache {
	j := t.cfg.Job
	cache := t.runCache()
	if cache == nil {
		return nil
	}
	if counters := t.net.Plan.Counters; len(counters) > 0 {
		change := j.Async() || j.Spec.Search != nil || j.Spec.Data.InTime() || slices.ContainsFunc(counters, t.net.LosesRows)
		if change || !t.hasCounted(version) {
			return nil
		}
	}
	return cache.records
}

// cacheLane connects a lane with the cache, if a worker with so many lanes meets the same records in every epoch.
func (t *Trainer) cacheLane(s *slot, lanes int) {
	train := &t.cfg.Job.Spec.Train
	r := &s.Records
	r.Cache = nil
	version := t.cfg.Job.BaseVersion(t.cfg.Base, s.Step)
	r.Admitted = t.admittedAt(version)
	if lanes == train.Lanes || t.order.ByLane() {
		r.Cache = t.recordCache(version)
	}
	if r.Cache != nil {
		r.Split = t.train
		r.Counted = t.hasCounted(version)
		r.Round = s.Epoch
		r.Expected = t.train.Rows() * int64(lanes) / int64(train.Lanes)
		r.Numbers = t.order.RowNumbers(r.Numbers[:0], train.Seed, s.Epoch, s.Lo, s.Hi)
	}
}

// cacheRows connects the rows [lo, hi) of a split with a cache, which may be nil.
func (t *Trainer) cacheRows(s *network.Slot, cache *network.RecordCache, split *dataset.Split, version uint64, lo, hi int64) {
	r := &s.Records
	r.Cache = cache
	r.Split = split
	r.Expected = split.Rows()
	r.Round = version
	r.Admitted = t.admittedAt(version)
	r.Counted = cache != nil && t.hasCounted(version)
	r.Numbers = r.Numbers[:0]
	for row := lo; cache != nil && row < hi; row++ {
		r.Numbers = append(r.Numbers, uint64(row))
	}
}
