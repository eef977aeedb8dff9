package network

import (
	"math"
	"math/bits"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
)

// recallScratch is the memory of one recall.
type recallScratch struct {
	// inGroup has the occurrences of each of the split's values, and then its number in the group. marks has a bit for each
	// value. Both are zero between recalls.
	inGroup []uint32
	marks   []uint64
	// met are the split's numbers of the group's values.
	met []uint32
}

// recallAhead is how many records are prefetched together.
const recallAhead = 16

// LoadCached sets the data and the index of a group from its cache, and reports whether that had all its records. The slots differ
// only in the Numbers of their Records.
func (net *Network) LoadCached(group ...*Slot) bool {
	r, found := &group[0].Records, notKept
	if r.Cache != nil {
		net.join(group)
		found = r.Cache.recall(group, net.lines.fields)
	}
	if found == unsorted {
		r.Cache.sort(r, net.lines.fields)
		found = r.Cache.recall(group, net.lines.fields)
	}
	for _, s := range group {
		s.Records.found = found
	}
	return found == recalled
}

func (c *RecordCache) recall(group []*Slot, fields *fieldTables) presence {
	c.mu.RLock()
	defer c.mu.RUnlock()
	split := c.splits[group[0].Records.Split]
	if split == nil {
		return notKept
	}
	if found := split.locate(group); found != recalled {
		return found
	}
	threads := laneThreads(group)
	parallel.For(len(group), threads, func(_, i int) {
		s := group[i]
		split.copyRecords(s, s.Records.places, len(fields.plan.Fields))
		split.copyEvents(s, s.Records.places, fields)
	})
	scratch := c.scratch.Take(func() *recallScratch { return new(recallScratch) })
	defer c.scratch.Give(scratch)
	scratch.number(group, split, threads)
	return recalled
}

// locate sets the places of a group's records, and returns whether they can be recalled.
func (c *keptSplit) locate(group []*Slot) presence {
	newest := int32(-1)
	for _, s := range group {
		r := &s.Records
		r.places = Grow(r.places, len(r.Numbers))
		places := r.places
		for i, row := range r.Numbers { // nothing else, so that many of these cache misses overlap
			places[i] = c.places[row]
		}
		for _, at := range places {
			if at.hi == 0 {
				return notKept
			}
			newest = max(newest, at.lane)
		}
	}
	switch {
	case newest < 0: // the group has no records
		return notKept
	case int(newest) >= c.sortedLanes:
		return unsorted
	}
	return recalled
}

func (c *keptSplit) copyRecords(s *Slot, places []recordPlace, fields int) {
	b, x := &s.Data, &s.index
	*b = dataset.Batch{Fields: fields, Keys: b.Keys[:0], Weights: b.Weights[:0], Offsets: b.Offsets[:0],
		Labels: b.Labels[:0], Targets: b.Targets[:0], Dense: b.Dense[:0], Samples: b.Samples[:0], Groups: b.Groups[:0]}
	most := 0
	for _, at := range places {
		most += int(at.hi-at.lo) + len(c.binned)
	}
	x.words, b.Weights = Grow(x.words, most), Grow(b.Weights, most)
	x.starts = append(x.starts[:0], 0)
	n := 0
	for i, at := range places {
		if i%recallAhead == 0 {
			c.prefetch(places[min(i+recallAhead, len(places)):min(i+2*recallAhead, len(places))])
		}
		from := c.lanes[at.lane]
		b.Labels = append(b.Labels, from.packed[at.lo])
		n += c.copyRecord(x.words[n:], b.Weights[n:], from, at)
		x.starts = append(x.starts, int32(n))
		if from.hasExtras {
			appendExtras(b, &from.extras, int(at.sample), int(at.sample)+1)
		}
	}
	x.words, b.Weights = x.words[:n], b.Weights[:n]
	b.N = len(places)
}

// copyRecord writes the words and the weights of all fields of a record, and returns how many there are.
func (c *keptSplit) copyRecord(toWords []uint32, toWeights []float32, from *keptLane, at recordPlace) (n int) {
	words, weights := from.words(at.lo, at.hi)
	copied := 0
	copyUpTo := func(end int) {
		length := copy(toWords[n:], words[copied:end])
		if from.weighted {
			copy(toWeights[n:], weights[copied:end])
		} else {
			setOnes(toWeights[n:][:length])
		}
		n += length
		copied = end
	}
	positions := from.packed[at.lo+1:][:positionCells*from.binned]
	for i := range c.binned[:from.binned] {
		field := &c.binned[i]
		if field.after > 0 {
			copyUpTo(endOfFields(words, copied, field.after))
		}
		position := dataset.Position{Edge: int32(math.Float32bits(positions[positionCells*i])), Share: positions[positionCells*i+1]}
		first := n
		n += field.words.Put(toWords[n:], toWeights[n:], position)
		toWords[first] |= 1
	}
	copyUpTo(len(words))
	return n
}

// endOfFields returns where a number of fields end that begin at a word.
func endOfFields(words []uint32, at, fields int) int {
	for at++; at < len(words); at++ {
		if fields -= int(words[at] & 1); fields == 0 {
			break
		}
	}
	return at
}

// prefetch asks for the first cache lines of up to recallAhead records. In a burst, their address translations overlap.
func (c *keptSplit) prefetch(places []recordPlace) {
	const floats = 10 * kernel.Line
	var records [recallAhead][]float32
	for i, at := range places {
		records[i] = c.lanes[at.lane].packed[at.lo:min(at.hi, at.lo+floats)]
	}
	kernel.FetchSlices(records[:len(places)])
}

// number replaces the split's numbers in the words of a group by the group's own, and counts them. They are sorted already.
func (r *recallScratch) number(group []*Slot, split *keptSplit, threads int) {
	r.inGroup = Grow(r.inGroup, len(split.values))
	inGroup := r.inGroup
	for _, number := range split.common { // they belong to every group
		inGroup[number]++
	}
	words := 0
	for _, s := range group {
		words += len(s.index.words)
		for _, w := range s.index.words {
			inGroup[w>>1]++
		}
	}
	if len(inGroup) <= 2*words {
		r.scanCounts()
	} else {
		r.scanMarks(group, split.common)
	}
	for _, number := range split.common {
		inGroup[number]--
	}
	x := group[0].index.valueList
	x.values = Grow(x.values, len(r.met))
	x.counts = Grow(x.counts, len(r.met))
	values, counts, ofSplit := x.values, x.counts, split.values
	for i, number := range r.met {
		values[i] = ofSplit[number]
		counts[i] = inGroup[number]
		inGroup[number] = uint32(i)
	}
	parallel.For(len(group), threads, func(_, i int) {
		words := group[i].index.words
		renumber(words, words, inGroup)
	})
	for _, number := range r.met {
		inGroup[number] = 0
	}
}

// scanCounts sets met to the values that have occurrences. No processor foresees which these are, so it has no branch.
func (r *recallScratch) scanCounts() {
	met := Grow(r.met, len(r.inGroup))
	n := uint32(0)
	for number, count := range r.inGroup {
		met[n] = uint32(number)
		n += -count >> 31
	}
	r.met = met[:n]
}

// scanMarks is scanCounts for a split with many more values than the group has words.
func (r *recallScratch) scanMarks(group []*Slot, common []uint32) {
	r.marks = Grow(r.marks, len(r.inGroup)/64+1)
	marks, met := r.marks, r.met[:0]
	for _, number := range common {
		marks[number/64] |= 1 << (number % 64)
	}
	for _, s := range group {
		for _, w := range s.index.words {
			marks[w>>1/64] |= 1 << (w >> 1 % 64)
		}
	}
	for i, set := range marks {
		for ; set != 0; set &= set - 1 {
			met = append(met, uint32(64*i+bits.TrailingZeros64(set)))
		}
	}
	clear(marks)
	r.met = met
}
