package trainer

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// Values are counted in the first epoch only, so one that has no row after it never gets one. Such values are most of the keys
// of a long-tailed log, and later epochs neither pull nor push them.

// rowlessMax bounds the keys that a worker remembers, which take up to 64 bytes each.
const rowlessMax = 1 << 21

// rowless has the keys that are known to have no row in a run. It only saves pulls, so the model does not depend on it.
type rowless struct {
	mu     sync.RWMutex
	tables []keySet
	size   int
}

// keySet is a hash table that is at most half full. 0 marks a free slot.
type keySet struct {
	slots []shard.Key
	size  int
}

func (s *keySet) slot(k shard.Key) *shard.Key {
	for at := slotOf(k); ; at++ {
		if slot := &s.slots[at&uint64(len(s.slots)-1)]; *slot == k || *slot == 0 {
			return slot
		}
	}
}

func (s *keySet) has(k shard.Key) bool { return s.size > 0 && *s.slot(k) != 0 }

func (s *keySet) add(k shard.Key) {
	s.size++
	if before := s.slots; 2*s.size > len(before) {
		s.slots = make([]shard.Key, max(minSlots, 2*len(before)))
		for _, old := range before {
			*s.slot(old) = old
		}
	}
	*s.slot(k) = k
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

// pullSettled is pullTraining that answers for the known rowless values itself, and notes further ones.
func (p *pipeline) pullSettled(ctx context.Context, b *bundle, dense [][]float32) error {
	set := b.slots[0].dense
	rows := b.request()
	known := p.rowless
	if known == nil || b.slots[0].records.found != notKept {
		return p.pullTraining(ctx, set, rows, dense)
	}
	asked := slices.Clone(rows)
	known.mu.RLock()
	for i := range asked {
		r := &asked[i]
		if p.settled(i, set.step) {
			r.Keys = slices.DeleteFunc(slices.Clone(r.Keys), known.tables[i].has)
			r.Values = r.Values[:len(r.Keys)*r.Width]
		}
	}
	known.mu.RUnlock()
	if err := p.pullTraining(ctx, set, asked, dense); err != nil {
		return err
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	for i, r := range rows {
		if !p.settled(i, set.step) {
			continue
		}
		answered := asked[i].Keys
		for at, k := range slices.Backward(r.Keys) { // the answers move to their places, the last one first
			row, last := r.Values[at*r.Width:][:r.Width], len(answered)-1
			if last < 0 || answered[last] != k {
				row[0] = float32(math.NaN())
				continue
			}
			copy(row, r.Values[last*r.Width:])
			answered = answered[:last]
			if embedding.Absent(row) && known.size < rowlessMax {
				known.tables[i].add(k)
				known.size++
			}
		}
	}
	return nil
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
