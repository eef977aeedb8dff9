package network

import (
	"runtime"

	"github.com/fathom-train/fathom/compute/parallel"
)

// Before the records of a split are recalled, its values are numbered anew in the order of their tables and keys.
// A group then finds its sorted keys by counting, without a hash table or a sort.

// sorting is how far a split has come with that.
type sorting struct {
	// The first sortedLanes have only numbers that are in order.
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
	if split == nil || r.Round < split.nextRound || split.sortedLanes == len(split.lanes) {
		return
	}
	split.sort(fields)
	split.nextRound = r.Round + 1
}

// sort numbers the values in their order. Training waits meanwhile, so it takes all threads, although they count as occupied.
func (k *keptSplit) sort(fields *fieldTables) {
	numbers := new(valueSorter).sort(nil, k.values, fields)
	k.slots = nil
	k.common = k.all(k.common, fields.common)
	k.numberBins(fields)
	parallel.For(len(k.lanes), runtime.GOMAXPROCS(0), func(_, i int) { k.lanes[i].renumber(numbers) })
	k.sortedLanes = len(k.lanes)
}

// renumber replaces the split's numbers in a lane by new ones.
func (k *keptLane) renumber(numbers []uint32) {
	for i, hi := range k.starts[1:] {
		words, _ := k.words(k.starts[i], hi)
		renumber(words, words, numbers)
	}
	for _, words := range k.events {
		renumber(words, words, numbers)
	}
}
