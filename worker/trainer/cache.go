package trainer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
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
	admitted   atomic.Pointer[network.Admitted] // see askAdmitted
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

// admittedMax bounds the keys that a worker asks for, which take up to 36 bytes each.
const admittedMax = 1 << 22

// askAdmitted reads the keys with a row (network.Admitted), if a version is the first to decide them.
// That needs shards which stand still, as
// they do between two orders. If they move on, a later order asks again.
func (t *Trainer) askAdmitted(ctx context.Context, version uint64) error {
	cache := t.runCache()
	if cache == nil || !t.hasCounted(version) || cache.admitted.Load() != nil {
		return nil
	}
	known := network.NewAdmitted(t.net.Plan)
	// A small update of a large model would spend more on the keys than it saves.
	room := min(admittedMax, t.train.Rows()*int64(len(t.net.Plan.Fields))/2)
	for table := range t.net.Plan.Tables {
		if !t.net.Settles(table) {
			continue
		}
		keys, err := t.readKeys(ctx, version, table, room, known)
		if errors.Is(err, client.ErrVersionGone) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("ask which values have got a row: %w", err)
		}
		room -= keys
	}
	cache.admitted.Store(known)
	return nil
}

// readKeys gives known the keys of a table unless they are more than most, and returns how many it has read.
func (t *Trainer) readKeys(ctx context.Context, version uint64, table int, most int64, known *network.Admitted) (int64, error) {
	c := t.cfg.Client
	var rows atomic.Int64
	err := eachShard(c, func(i int) error {
		n, err := c.Rows(ctx, i, version, uint16(table))
		rows.Add(n)
		return err
	})
	if err != nil || rows.Load() > most {
		return 0, err
	}
	keys := slices.Clone(t.net.Plan.Tables[table].Common)
	var mu sync.Mutex
	err = eachShard(c, func(i int) error {
		return c.Scan(ctx, i, version, uint16(table), func(some []shard.Key, _ []float32) error {
			mu.Lock()
			defer mu.Unlock()
			keys = append(keys, some...)
			return nil
		})
	})
	known.Set(table, keys)
	return rows.Load(), err
}

// eachShard calls f for all shards side by side.
func eachShard(c *client.Client, f func(i int) error) error {
	var g errgroup.Group
	for i := range c.Shards() {
		g.Go(func() error { return f(i) })
	}
	return g.Wait()
}

// admittedAt returns the keys with a row at a version, or nil if they are not known.
func (t *Trainer) admittedAt(version uint64) *network.Admitted {
	if cache := t.runCache(); cache != nil && t.hasCounted(version) {
		return cache.admitted.Load()
	}
	return nil
}

// hasCounted reports whether a version includes the whole first epoch.
func (t *Trainer) hasCounted(version uint64) bool {
	if version <= t.cfg.Start {
		return false
	}
	epoch, _, _, _ := t.steps.Lane(int64(version+1-t.cfg.Start), 0) // of the first step that it lacks
	return epoch > 1
}
