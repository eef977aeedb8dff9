package network

import (
	"math/bits"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/dataset"
)

// recallScratch is the memory of one recall.
type recallScratch struct {
	places []recordPlace
	// inLane has the occurrences of each of the split's values, and then its number in the lane. marks has a bit for each
	// value. Both are zero between recalls.
	inLane []uint32
	marks  []uint64
	// met are the split's numbers of the lane's values.
	met []uint32
}

// recallAhead is how many records are prefetched together.
const recallAhead = 16

// LoadCached sets the data and the index of a slot from its cache, and reports whether that had all its records.
func (net *Network) LoadCached(s *Slot) bool {
	r := &s.Records
	r.found = notKept
	if r.Cache == nil {
		return false
	}
	r.found = r.Cache.recall(s, net.lines.fields)
	if r.found == unsorted {
		r.Cache.sort(r, net.lines.fields)
		r.found = r.Cache.recall(s, net.lines.fields)
	}
	return r.found == recalled
}

func (c *RecordCache) recall(s *Slot, fields *fieldTables) presence {
	c.mu.RLock()
	defer c.mu.RUnlock()
	split := c.splits[s.Records.Split]
	if split == nil {
		return notKept
	}
	scratch := c.scratch.Take(func() *recallScratch { return new(recallScratch) })
	defer c.scratch.Give(scratch)
	scratch.places = Grow(scratch.places, len(s.Records.Numbers))
	places := scratch.places
	for i, row := range s.Records.Numbers { // nothing else, so that many of these cache misses overlap
		places[i] = split.places[row]
	}
	newest := int32(0)
	for _, at := range places {
		if at.hi == 0 {
			return notKept
		}
		newest = max(newest, at.lane)
	}
	if int(newest) >= split.sortedLanes || split.folds && !s.Records.Counted {
		return unsorted
	}
	split.copyRecords(s, scratch.places, len(fields.plan.Fields))
	split.copyEvents(s, scratch.places, fields)
	scratch.numberForLane(&s.index, split)
	return recalled
}

func (c *keptSplit) copyRecords(s *Slot, places []recordPlace, fields int) {
	b, x := &s.Data, &s.index
	*b = dataset.Batch{Fields: fields, Keys: b.Keys[:0], Weights: b.Weights[:0], Offsets: b.Offsets[:0],
		Labels: b.Labels[:0], Targets: b.Targets[:0], Dense: b.Dense[:0], Samples: b.Samples[:0], Groups: b.Groups[:0]}
	expected := 0
	for _, at := range places {
		expected += int(at.hi - at.lo)
	}
	if c.lanes[0].weighted {
		expected /= 2
	}
	x.words = Grow(x.words, expected)[:0]
	b.Weights = Grow(b.Weights, expected)[:0]
	x.starts = append(x.starts[:0], 0)
	for i, at := range places {
		if i%recallAhead == 0 {
			c.prefetch(places[min(i+recallAhead, len(places)):min(i+2*recallAhead, len(places))])
		}
		from := c.lanes[at.lane]
		b.Labels = append(b.Labels, from.packed[at.lo])
		words, weights := from.words(at.lo, at.hi)
		b.Weights = append(b.Weights, weights...)
		x.words = append(x.words, words...)
		x.starts = append(x.starts, int32(len(x.words)))
		for len(b.Weights) < len(x.words) {
			b.Weights = append(b.Weights, 1)
		}
		if from.hasExtras {
			appendExtras(b, &from.extras, int(at.sample), int(at.sample)+1)
		}
	}
	b.N = len(places)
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

// numberForLane replaces the split's numbers in an index by those of the lane, and counts them. They are sorted already.
func (r *recallScratch) numberForLane(x *index, split *keptSplit) {
	r.inLane = Grow(r.inLane, len(split.values))
	inLane := r.inLane
	for _, number := range split.common { // they belong to every lane
		inLane[number]++
	}
	for _, w := range x.words {
		inLane[w>>1]++
	}
	if len(inLane) <= 2*len(x.words) {
		r.scanCounts()
	} else {
		r.scanMarks(x.words, split.common)
	}
	for _, number := range split.common {
		inLane[number]--
	}
	x.values = Grow(x.values, len(r.met))
	x.counts = Grow(x.counts, len(r.met))
	values, counts, ofSplit := x.values, x.counts, split.values
	for i, number := range r.met {
		values[i] = ofSplit[number]
		counts[i] = inLane[number]
		inLane[number] = uint32(i)
	}
	renumber(x.words, x.words, inLane)
	for _, number := range r.met {
		inLane[number] = 0
	}
}

// scanCounts sets met to the values that have occurrences. No processor foresees which these are, so it has no branch.
func (r *recallScratch) scanCounts() {
	met := Grow(r.met, len(r.inLane))
	n := uint32(0)
	for number, count := range r.inLane {
		met[n] = uint32(number)
		n += -count >> 31
	}
	r.met = met[:n]
}

// scanMarks is scanCounts for a split with many more values than the lane has words.
func (r *recallScratch) scanMarks(words, common []uint32) {
	r.marks = Grow(r.marks, len(r.inLane)/64+1)
	marks, met := r.marks, r.met[:0]
	for _, number := range common {
		marks[number/64] |= 1 << (number % 64)
	}
	for _, w := range words {
		marks[w>>1/64] |= 1 << (w >> 1 % 64)
	}
	for i, set := range marks {
		for ; set != 0; set &= set - 1 {
			met = append(met, uint32(64*i+bits.TrailingZeros64(set)))
		}
	}
	clear(marks)
	r.met = met
}
