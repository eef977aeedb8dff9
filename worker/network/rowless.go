package network

import (
	"math/bits"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// Values are counted in the first epoch only, so one that has no row after it never gets one. Such values are most of the keys
// of a long-tailed log. So a worker asks once which keys have a row, and later epochs neither pull nor push the others. The
// model does not depend on whether it has asked.

// Admitted has the keys with a row, by table. A set is empty if its table does not settle or is too large.
type Admitted struct{ tables []keySet }

// NewAdmitted returns empty sets for the tables of a plan.
func NewAdmitted(plan *embedding.Plan) *Admitted {
	return &Admitted{make([]keySet, len(plan.Tables)+1)}
}

// Set gives a table all its keys that have a row.
func (a *Admitted) Set(table int, keys []shard.Key) { a.tables[table] = newKeySet(keys) }

// fold returns what a value reads: itself, or the common value of its field if it is known to have no row.
func (a *Admitted) fold(v value, fields *fieldTables) value {
	if set := &a.tables[fields.of[v.field]]; len(set.slots) > 0 && !set.has(v.key) {
		return fields.commonOf(v)
	}
	return v
}

// candidates returns the places of the values that the filters let pass, in the memory of places. No processor foresees which
// these are, so it has no branch on that.
func (a *Admitted) candidates(places []uint32, values []value, fields *fieldTables) []uint32 {
	places = Grow(places, len(values))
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

// Settles reports whether the values without a row in a table mean nothing to the servers after the first epoch. Where values
// can leave, a push keeps them.
func (net *Network) Settles(table int) bool {
	j := net.cfg.Job
	if table >= len(net.Plan.Tables) || j.Async() || j.Spec.Search != nil || j.Spec.Budget.Training != "" || j.Calendar() != nil {
		return false
	}
	of := &net.Plan.Tables[table]
	return len(of.Common) > 0 && of.ExpireSteps == 0
}

// DropRowless takes the values without a row out of what a computed lane pushes. It is for lanes that were computed on a version
// that includes the first epoch.
func (net *Network) DropRowless(s *Slot) {
	for i := range s.tables {
		if net.allHaveRows(s) || !net.Settles(i) {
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
