package network

import (
	"runtime"

	"github.com/fathom-train/fathom/compute/parallel"
)

// When the records of a split come for the second time, its values are numbered anew in the order of their tables and keys.
// From then on a lane finds its sorted keys by counting, without a hash table or a sort.

// sorting is how far a split has come with that.
type sorting struct {
	// The first sortedLanes have no open values, and only numbers that are in order.
	sortedLanes int
	// common has the numbers of the common rows.
	common []uint32
	// nextRound is the first round in which the split may be sorted again, because a worker has got other records.
	nextRound uint64
}

// sort prepares the split of some records for their recall, if it is time for that.
func (c *RecordCache) sort(r *CachedRecords, fields *fieldTables) {
	c.numbers.Lock()
	defer c.numbers.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	split := c.splits[r.Split]
	if split == nil || r.Round < split.nextRound || split.sortedLanes == len(split.lanes) || split.folds && r.Admitted == nil {
		return
	}
	eachLane(split.lanes[split.sortedLanes:], func(lanes []*keptLane) {
		for _, lane := range lanes {
			lane.fold(r.Admitted, fields)
		}
	})
	for _, lane := range split.lanes[split.sortedLanes:] {
		before := len(split.values)
		c.room += openBytes * int64(cap(lane.open))
		split.decide(lane, fields)
		if !c.charge(valueBytes * int64(len(split.values)-before)) {
			return
		}
	}
	split.sort(fields)
	split.nextRound = r.Round + 1
}

// eachLane divides some lanes among all threads. Training waits meanwhile, so it ignores that the threads are occupied.
func eachLane(lanes []*keptLane, f func([]*keptLane)) {
	parallel.Divide(runtime.GOMAXPROCS(0), len(lanes), lanes, func(lanes []*keptLane, lo, hi int) { f(lanes[lo:hi]) })
}

// fold gives each open value without a row the place of its common row, and leaves the others unnumbered.
func (k *keptLane) fold(known *Admitted, fields *fieldTables) {
	k.decided = make([]uint32, len(k.open))
	for i, v := range k.open {
		k.decided[i] = unnumbered
		if known.fold(v, fields) != v {
			k.decided[i] = fields.commonAt[v.field]
		}
	}
}

// decide numbers the open values of a folded lane.
func (k *keptSplit) decide(lane *keptLane, fields *fieldTables) {
	k.reserve(len(lane.open) + len(fields.common))
	k.numberCommon(fields)
	for i, place := range lane.decided {
		if place == unnumbered {
			lane.decided[i] = k.of(lane.open[i])
		} else {
			lane.decided[i] = k.common[place]
		}
	}
	lane.open = nil
}

func (k *keptSplit) numberCommon(fields *fieldTables) {
	k.common = k.common[:0]
	for _, v := range fields.common {
		k.common = append(k.common, k.of(v))
	}
}

// sort numbers the values in their order.
func (k *keptSplit) sort(fields *fieldTables) {
	numbers := new(valueSorter).sort(nil, k.values, fields)
	k.slots = nil
	k.reserve(0)
	k.numberCommon(fields)
	eachLane(k.lanes, func(lanes []*keptLane) {
		for _, lane := range lanes {
			lane.renumber(numbers)
		}
	})
	k.sortedLanes = len(k.lanes)
}

// renumber replaces the split's numbers in a lane by new ones, and so too the places of its open values.
func (k *keptLane) renumber(numbers []uint32) {
	for i, number := range k.decided {
		k.decided[i] = numbers[number]
	}
	tables := [...][]uint32{numbers, k.decided}
	inPlace := func(words []uint32) {
		for o, w := range words {
			number := w >> 1
			words[o] = tables[number/openNumbers][number%openNumbers]<<1 | w&1
		}
	}
	for i, hi := range k.starts[1:] {
		words, _ := k.words(k.starts[i], hi)
		inPlace(words)
	}
	for _, words := range k.events {
		inPlace(words)
	}
	k.decided = nil
}
