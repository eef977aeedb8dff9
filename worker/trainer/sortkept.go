package trainer

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/compute/embedding"
)

// When the records of a split come for the second time, its values are numbered anew in the order of their tables and keys.
// From then on a lane finds its sorted keys by counting, without a hash table or a sort. Before that, the servers are asked
// which of the open values have got a row.

// sorting is how far a split has come with that.
type sorting struct {
	// The first decidedLanes have no open values, and the first sortedLanes have only values whose numbers are in order.
	decidedLanes, sortedLanes int
	// common has the numbers of the common rows.
	common []uint32
	// nextRound is the first round in which the split may be sorted again, because a worker has got other records.
	nextRound uint64
	// asking says that a pull for open values is under way, whose memory is asked.
	asking bool
	asked  slot
}

// askedFloats bounds the answer to such a pull, and so the delay of a step.
const askedFloats = 1 << 21

// sortKept does a part of the work that keeps a slot's records from being recalled. The servers must have the version.
func (t *Trainer) sortKept(ctx context.Context, s *slot, version uint64) error {
	r := &s.records
	if r.found != unsorted {
		return nil
	}
	split, lanes, may := r.cache.beginAsking(r, askedFloats/t.plan.Tables[0].Width)
	if !may {
		return nil
	}
	err := t.pullOpen(ctx, &split.asked, lanes, version)
	r.cache.mu.Lock()
	defer r.cache.mu.Unlock()
	split.asking = false
	if err != nil {
		return fmt.Errorf("ask which values have got a row: %w", err)
	}
	before := len(split.values)
	split.decide(lanes, t.lines.fields)
	if r.cache.charge(valueBytes*int64(len(split.values)-before)) && split.decidedLanes == len(split.lanes) {
		r.cache.room += openBytes * split.sort(t.lines.fields)
		split.nextRound = r.round + 1
	}
	return nil
}

// beginAsking returns the next lanes to decide, which have about so many open values, if it is the caller's turn.
func (c *runCache) beginAsking(r *cachedRecords, values int) (split *keptSplit, lanes []*keptLane, may bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	split = c.splits[r.split]
	if split == nil || split.asking || r.round < split.nextRound || split.sortedLanes == len(split.lanes) || split.folds && !r.counted {
		return nil, nil, false
	}
	end := split.decidedLanes
	for ; end < len(split.lanes) && values >= 0; end++ {
		values -= len(split.lanes[end].open)
	}
	split.asking = true
	return split, split.lanes[split.decidedLanes:end], true
}

// pullOpen reads the rows of the lanes' open values into a slot.
func (t *Trainer) pullOpen(ctx context.Context, s *slot, lanes []*keptLane, version uint64) error {
	t.makeRoom(s)
	for table := range s.keys {
		s.keys[table] = s.keys[table][:0]
	}
	open := 0
	for _, lane := range lanes {
		open += len(lane.open)
		for _, v := range lane.open {
			keys := &s.keys[t.lines.fields.of[v.field]]
			*keys = append(*keys, v.key)
		}
	}
	if open == 0 {
		return nil
	}
	for table := range s.tables {
		r := &s.tables[table]
		r.unique.Build(s.keys[table])
		r.width = t.plan.Tables[table].Width
		r.packing = t.packings[table]
		r.values = grow(r.values, len(r.unique.Keys)*r.width)
	}
	rows := s.request()[:len(s.tables)]
	for i := range rows {
		rows[i].Scoring = true
	}
	return t.cfg.Weights.Pull(ctx, version, rows, nil)
}

// decide numbers the open values of the next lanes, given the answer of pullOpen.
func (k *keptSplit) decide(lanes []*keptLane, fields *fieldTables) {
	next := make([]int, len(k.asked.tables))
	for _, lane := range lanes {
		k.reserve(len(lane.open))
		lane.decided = make([]uint32, len(lane.open))
		for i, v := range lane.open {
			table := fields.of[v.field]
			r := &k.asked.tables[table]
			if embedding.Absent(r.values[int(r.unique.Index[next[table]])*r.width:]) {
				v = fields.commonOf(v)
			}
			next[table]++
			lane.decided[i] = k.of(v)
		}
		lane.open = nil
	}
	k.decidedLanes += len(lanes)
}

// sort numbers the values in their order, and returns how many open values the lanes have had.
func (k *keptSplit) sort(fields *fieldTables) (open int64) {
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
			for o, w := range words {
				number := w >> 1
				words[o] = numbers[number%openNumbers+number/openNumbers*values]<<1 | w&1
			}
		}
		open += int64(len(lane.decided))
		lane.decided = nil
	}
	k.sortedLanes = len(k.lanes)
	k.asked = slot{}
	return open
}
