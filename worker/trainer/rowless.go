package trainer

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
)

// Values are counted in the first epoch only, so one that has no row after it never gets one. Such values are most of the keys
// of a long-tailed log. So a worker asks once which keys have a row, and later epochs neither pull nor push the others. The
// model does not depend on whether it has asked.

// admittedMax bounds the keys that a worker asks for, which take up to 36 bytes each.
const admittedMax = 1 << 22

// admitted has the keys with a row, by table. A set is empty if its table does not settle or is too large.
type admitted struct{ tables []keySet }

// fold returns what a value reads: itself, or the common value of its field if it is known to have no row.
func (a *admitted) fold(v value, fields *fieldTables) value {
	if set := &a.tables[fields.of[v.field]]; len(set.slots) > 0 && !set.has(v.key) {
		return fields.commonOf(v)
	}
	return v
}

// candidates returns the places of the values that the filters let pass, in the memory of places. No processor foresees which
// these are, so it has no branch on that.
func (a *admitted) candidates(places []uint32, values []value, fields *fieldTables) []uint32 {
	places = grow(places, len(values))
	n := 0
	for i, v := range values {
		places[n] = uint32(i)
		if set := &a.tables[fields.of[v.field]]; len(set.slots) > 0 {
			n += set.passes(v.key)
		} else {
			n++
		}
	}
	return places[:n]
}

// keySet is a hash table that is at most half full. 0 marks a free slot.
type keySet struct {
	slots []shard.Key
	// filter has a byte for each slot, and in it a bit for each key that belongs there. It answers for most absent keys
	// from an eighth of the memory.
	filter []uint8
}

func newKeySet(keys []shard.Key) keySet {
	size := 2 << bits.Len(uint(len(keys)))
	s := keySet{make([]shard.Key, size), make([]uint8, size)}
	for _, k := range keys {
		*s.slot(k) = k
		s.filter[slotOf(k)&uint64(size-1)] |= 1 << (k % 8)
	}
	return s
}

func (s *keySet) has(k shard.Key) bool { return s.passes(k) != 0 && *s.slot(k) == k }

// passes returns the filter's bit for a key.
func (s *keySet) passes(k shard.Key) int {
	return int(s.filter[slotOf(k)&uint64(len(s.filter)-1)] >> (k % 8) & 1)
}

func (s *keySet) slot(k shard.Key) *shard.Key {
	for at := slotOf(k); ; at++ {
		if slot := &s.slots[at&uint64(len(s.slots)-1)]; *slot == k || *slot == 0 {
			return slot
		}
	}
}

// askAdmitted reads the keys with a row, if a version is the first to decide them. That needs shards which stand still, as
// they do between two orders. If they move on, a later order asks again.
func (t *Trainer) askAdmitted(ctx context.Context, version uint64) error {
	cache := t.runCache()
	if cache == nil || t.cfg.Client == nil || !t.hasCounted(version) {
		return nil
	}
	if cache.admitted.Load() != nil {
		return nil
	}
	known := &admitted{make([]keySet, len(t.plan.Tables)+1)}
	// A small update of a large model would spend more on the keys than it saves.
	room := min(admittedMax, t.train.Rows()*int64(len(t.plan.Fields))/2)
	for table := range t.plan.Tables {
		if !t.settles(table) {
			continue
		}
		keys, err := t.readKeys(ctx, version, table, room, &known.tables[table])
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

// readKeys fills a set with the keys of a table unless they are more than most, and returns how many it has read.
func (t *Trainer) readKeys(ctx context.Context, version uint64, table int, most int64, set *keySet) (int64, error) {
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
	keys := slices.Clone(t.plan.Tables[table].Common)
	var mu sync.Mutex
	err = eachShard(c, func(i int) error {
		return c.Scan(ctx, i, version, uint16(table), func(some []shard.Key, _ []float32) error {
			mu.Lock()
			defer mu.Unlock()
			keys = append(keys, some...)
			return nil
		})
	})
	*set = newKeySet(keys)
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
func (t *Trainer) admittedAt(version uint64) *admitted {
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

// settles reports whether the values without a row in a table mean nothing to the servers after the first epoch. Where values
// can leave, a push keeps them.
func (t *Trainer) settles(table int) bool {
	j := t.cfg.Job
	if table >= len(t.plan.Tables) || j.Async() || j.Spec.Search != nil || j.Spec.Budget.Training != "" || j.Calendar() != nil {
		return false
	}
	of := &t.plan.Tables[table]
	return len(of.Common) > 0 && of.ExpireSteps == 0
}

// settled reports whether a table settles, and has done so before a step.
func (t *Trainer) settled(table int, step uint64) bool {
	return t.settles(table) && t.hasCounted(t.cfg.Job.BaseVersion(t.cfg.Base, step))
}

// dropRowless takes the values without a row out of what a computed lane pushes.
func (t *Trainer) dropRowless(s *slot) {
	for i := range s.tables {
		if t.allHaveRows(s) || !t.settled(i, s.step) {
			continue
		}
		r, kept := &s.tables[i], 0
		for u, k := range r.unique.Keys {
			if embedding.Absent(r.values[u*r.width:]) {
				continue
			}
			r.unique.Keys[kept] = k
			r.unique.Counts[kept] = r.unique.Counts[u]
			copy(r.grads[kept*r.width:][:r.width], r.grads[u*r.width:])
			kept++
		}
		r.unique.Keys = r.unique.Keys[:kept]
		r.unique.Counts = r.unique.Counts[:kept]
		r.grads = r.grads[:kept*r.width]
	}
}
