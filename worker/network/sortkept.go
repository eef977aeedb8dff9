package network

import (
	"runtime"

	"github.com/fathom-train/fathom/compute/parallel"
)

// When the records of a split come for the second time, its values are numbered anew in the order of their tables and keys.
// From then on a group finds its sorted keys by counting, without a hash table or a sort.

// sorting is how far a split has come with that.
type sorting struct {
	// The first sortedGroups have no open values, and only numbers that are in order. They have the first sortedLanes.
	sortedGroups, sortedLanes int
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
	fresh := split.groups[split.sortedGroups:]
	eachGroup(fresh, func(g *keptGroup) { g.fold(r.Admitted, fields) })
	for _, g := range fresh {
		before := len(split.values)
		c.room += openBytes * int64(cap(g.open))
		split.decide(g, fields)
		if !c.charge(valueBytes * int64(len(split.values)-before)) {
			return
		}
	}
	split.sort(fields)
	split.nextRound = r.Round + 1
}

// eachGroup divides some groups among all threads. Training waits meanwhile, so it ignores that the threads are occupied.
func eachGroup(groups []*keptGroup, f func(*keptGroup)) {
	parallel.For(len(groups), runtime.GOMAXPROCS(0), func(_, i int) { f(groups[i]) })
}

// fold gives each open value without a row the place of its common row, and leaves the others unnumbered.
func (g *keptGroup) fold(known *Admitted, fields *fieldTables) {
	g.decided = make([]uint32, len(g.open))
	for i, rowless := range known.rowless(nil, g.open, fields) {
		g.decided[i] = unnumbered
		if rowless {
			g.decided[i] = fields.commonAt[g.open[i].field]
		}
	}
}

// decide numbers the open values of a folded group.
func (k *keptSplit) decide(g *keptGroup, fields *fieldTables) {
	k.reserve(len(g.open) + len(fields.common))
	k.numberCommon(fields)
	for i, place := range g.decided {
		if place == unnumbered {
			g.decided[i] = k.of(g.open[i])
		} else {
			g.decided[i] = k.common[place]
		}
	}
	g.open = nil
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
	eachGroup(k.groups, func(g *keptGroup) { g.renumber(numbers) })
	k.sortedGroups, k.sortedLanes = len(k.groups), len(k.lanes)
}

// renumber replaces the split's numbers in a group by new ones, and so too the places of its open values.
func (g *keptGroup) renumber(numbers []uint32) {
	for i, number := range g.decided {
		g.decided[i] = numbers[number]
	}
	tables := [...][]uint32{numbers, g.decided}
	inPlace := func(words []uint32) {
		for o, w := range words {
			number := w >> 1
			words[o] = tables[number/openNumbers][number%openNumbers]<<1 | w&1
		}
	}
	for _, lane := range g.lanes {
		for i, hi := range lane.starts[1:] {
			words, _ := lane.words(lane.starts[i], hi)
			inPlace(words)
		}
		for _, words := range lane.events {
			inPlace(words)
		}
	}
	g.decided = nil
}
