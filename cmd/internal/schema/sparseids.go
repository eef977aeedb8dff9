package schema

import (
	"cmp"
	"slices"
)

// A sparse id has many values with few records, so its rows learn single labels. What becomes of it depends on what it adds to the
// other fields, and not on what it says alone: alone, an item also gains from its brand and its price.

// sparseShare is the least share of the records whose value of a sparse id is rare.
const sparseShare = 1.0 / 3

// sparseID is one in a log.
type sparseID struct {
	coded
	name string
	// added is its gain beside the fields that are not sparse, with its best penalty.
	added   float64
	penalty float32
}

// findSparseIDs returns those that say something alone. Only the later records of a log show reliably what they add.
func (c *chooser) findSparseIDs(singles []candidate) (ids []sparseID) {
	if c.s.clock == nil || c.s.records >= enoughRecords {
		return nil
	}
	var others []coded
	for _, one := range singles {
		if one.gain > c.gainMin && one.values > rateValues && c.rareShare(one.coded, rareCount) >= sparseShare {
			ids = append(ids, sparseID{coded: one.coded, name: c.fields[one.of[0]].Name})
		} else if one.gain > 0 {
			others = append(others, one.coded)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	m := newAdditive(c.s.targets, c.model.fold)
	for _, other := range others {
		m.add(other, penalties[1])
	}
	m.fitAll()
	for i := range ids {
		ids[i].added, ids[i].penalty = m.gain(ids[i].coded)
	}
	return ids
}

// dropIdleEncodings leaves out the target encodings of sparse ids that add nothing. The model could use such an encoding only to
// cancel the labels that the id's rows have memorized, and so would read it the wrong way round.
func dropIdleEncodings(encodings []field, ids []sparseID) {
	for k, f := range encodings {
		if slices.ContainsFunc(ids, func(id sparseID) bool { return id.name == f.Cross[0] && id.added <= gainMin }) {
			encodings[k] = f.leave("%s adds nothing to the other fields", f.Cross[0])
		}
	}
}

// drifts reports whether the effect of an id changes with time. The label of a value's previous record then adds much to its weight.
func (c *chooser) drifts(id sparseID) bool {
	const driftShare = 0.25
	last := make([]int32, id.values)
	previous := coded{make([]int32, len(id.codes)), 3} // none, negative or positive
	times, order := mapped(c.s.clock, c.s.rows, c.s.clock.amount), upTo(len(id.codes))
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(times[a], times[b]) })
	for _, r := range order {
		previous.codes[r] = last[id.codes[r]]
		last[id.codes[r]] = 1 + int32(indicator(c.s.targets[0].y[r] > 0.5))
	}
	gain, _ := c.model.gain(previous)
	return gain > driftShare*id.added
}
