package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// Keep puts the samples of a group into its cache, if that lacks them. Their statistics must have been computed.
func (net *Network) Keep(group ...*Slot) {
	r := &group[0].Records
	if !r.ToBeKept() {
		return
	}
	slots := slices.DeleteFunc(slices.Clone(group), func(s *Slot) bool { return s.Data.N == 0 })
	if len(slots) == 0 {
		return
	}
	var lanes []*keptLane
	for _, s := range slots {
		lanes = append(lanes, newKeptLane(s, net.lines.fields))
	}
	r.Cache.numbers.RLock()
	defer r.Cache.numbers.RUnlock()
	split := r.Cache.numberGroup(group[0], lanes)
	if split == nil {
		return
	}
	// Fresh memory is slow to fill, so the lanes do that at the same time.
	parallel.For(len(slots), laneThreads(slots), func(_, i int) { lanes[i].fill(slots[i], r.inSplit) })

	r.Cache.mu.Lock()
	defer r.Cache.mu.Unlock()
	for i, lane := range lanes {
		split.add(lane, func(sample int) uint64 { return slots[i].Records.Numbers[sample] })
	}
}

// newKeptLane lays out the records of a slot, without the memory of their words. Its events still have the numbers of the group.
func newKeptLane(s *Slot, fields *fieldTables) *keptLane {
	k := &keptLane{weighted: slices.ContainsFunc(s.Data.Weights, func(w float32) bool { return w != 1 })}
	k.starts = make([]int32, len(s.index.starts))
	for i, start := range s.index.starts {
		k.starts[i] = k.cellsBefore(int32(i), start)
	}
	k.keepEvents(s, fields)
	k.keepExtras(&s.Data)
	return k
}

// fill copies the records of a slot, given the split's number for each of its values.
func (k *keptLane) fill(s *Slot, numbers []uint32) {
	b, x := &s.Data, &s.index
	for i, label := range b.Labels[:b.N] {
		lo, hi := k.starts[i], k.starts[i+1]
		k.packed[lo] = label
		words, weights := k.words(lo, hi)
		renumber(words, x.words[x.starts[i]:x.starts[i+1]], numbers)
		copy(weights, b.Weights[x.starts[i]:])
	}
	for _, words := range k.events {
		renumber(words, words, numbers)
	}
}

// numberGroup gives the lanes of a group their memory, and numbers its values. It returns their split, or nil if there is no room.
func (c *RecordCache) numberGroup(first *Slot, lanes []*keptLane) (split *keptSplit) {
	r := &first.Records
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, lane := range lanes {
		if split = c.admit(r.Split, r.Expected, lane); split == nil {
			return nil
		}
		c.cutPacked(lane, r.Expected)
	}
	before := len(split.values)
	r.inSplit = split.all(r.inSplit, first.index.values)
	if !c.charge(valueBytes * int64(len(split.values)-before)) {
		return nil
	}
	return split
}

// slabBytes is enough for most of a slab to lie in huge pages.
const slabBytes = 32 << 20

// cutPacked gives a lane the memory for its packed records, of which the worker expects a number.
func (c *RecordCache) cutPacked(lane *keptLane, expected int64) {
	records := int64(len(lane.starts) - 1)
	floats := int64(lane.starts[records])
	if int64(len(c.slab)) < floats {
		// A slab takes a small share of the room, so its unused rest hardly ever displaces records.
		lanes := min(expected/records, min(slabBytes, c.room/8)/(4*floats))
		c.slab = huge.Make[float32](int(max(1, lanes) * floats))
		c.room -= 4 * int64(len(c.slab))
		go huge.Populate(c.slab) // otherwise every step would wait for a page to be cleared
	}
	lane.packed, c.slab = c.slab[:floats], c.slab[floats:]
}
