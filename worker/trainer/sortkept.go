package trainer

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
func (c *runCache) sort(r *cachedRecords, fields *fieldTables) {
	c.mu.Lock()
	defer c.mu.Unlock()
	split := c.splits[r.split]
	if split == nil || r.round < split.nextRound || split.sortedLanes == len(split.lanes) || split.folds && r.admitted == nil {
		return
	}
	for _, lane := range split.lanes[split.sortedLanes:] {
		before := len(split.values)
		c.room += openBytes * int64(cap(lane.open))
		split.decide(lane, r.admitted, fields)
		if !c.charge(valueBytes * int64(len(split.values)-before)) {
			return
		}
	}
	split.sort(fields)
	split.nextRound = r.round + 1
}

// decide numbers the open values of a lane.
func (k *keptSplit) decide(lane *keptLane, known *admitted, fields *fieldTables) {
	k.reserve(len(lane.open))
	lane.decided = make([]uint32, len(lane.open))
	for i, v := range lane.open {
		lane.decided[i] = k.of(known.fold(v, fields))
	}
	lane.open = nil
}

// sort numbers the values in their order.
func (k *keptSplit) sort(fields *fieldTables) {
	numbers := new(valueSorter).sort(nil, k.values, fields)
	k.slots = nil
	k.reserve(0)
	k.common = k.common[:0]
	for _, v := range fields.common {
		k.common = append(k.common, k.of(v))
	}
	values := uint32(len(k.values))
	for _, lane := range k.lanes {
		numbers = numbers[:values]
		for _, number := range lane.decided {
			numbers = append(numbers, numbers[number])
		}
		for i, hi := range lane.starts[1:] {
			words, _ := lane.words(lane.starts[i], hi)
			renumberKept(words, numbers, values)
		}
		for _, words := range lane.events {
			renumberKept(words, numbers, values)
		}
		lane.decided = nil
	}
	k.sortedLanes = len(k.lanes)
}

// renumberKept is renumber in place. The numbers of a lane's open values follow those of the split's values.
func renumberKept(words, numbers []uint32, values uint32) {
	for o, w := range words {
		number := w >> 1
		words[o] = numbers[number%openNumbers+number/openNumbers*values]<<1 | w&1
	}
}
