package table

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
)

// No single learning rate suits all rows in a warm start. A row that is the mean of thousands of records only gets noisier
// by a rate at which a new row finds its level within a day. So a row counts its updates, which is its age, and its rate
// follows from that: it settles, or with new_row_boost it is boosted at first. A row that most records read,
// such as that of a numeric field, moves all scores at once with every noisy step, so its updates are scaled down too.

const (
	// boostEnd is the number of updates after which a row is no longer new.
	boostEnd = 16
	// olderAge is the age of a row that is older than the counting, in a table that settles. It counts downwards from there.
	olderAge = -1
)

// Settling lets the rate of a row fall with the square root of its updates. Updates count and not occurrences, because
// Adam and LAMB move a row about equally far in a step, however often it occurs there.
type Settling struct {
	// After is how many updates have the full rate, and Least is the share of it that remains in the end.
	After float32 `json:"after"`
	Least float32 `json:"least"`
	// Uncounted records were trained on before the rows began to count, and Counted ones from then up to Step. Each later step has
	// Batch more.
	Uncounted int64  `json:"uncounted"`
	Counted   int64  `json:"counted"`
	Step      uint64 `json:"step"`
	Batch     int64  `json:"batch"`
}

func (s *Schema) settles() bool { return s.Settling.After > 0 }

func (s *Schema) countsUpdates() bool { return s.Boost > 0 || s.settles() }

// factor returns the share of the rate for a row whose age includes the update of a step.
func (s *Settling) factor(age float32, step optim.Step) float32 {
	updates := age
	if age < 0 {
		// It is taken to have been as frequent before the counting as since. A lone occurrence says nothing about that.
		updates = olderAge - age
		telling := updates
		if step.Count <= 1 {
			telling--
		}
		counted := s.Counted + s.Batch*int64(step.T-min(step.T, s.Step))
		updates += telling * float32(s.Uncounted) / float32(max(1, counted))
	}
	if updates <= s.After {
		return 1
	}
	return max(s.Least, float32(math.Sqrt(float64(s.After/updates))))
}

// pace counts an update of a row, and returns the factor for it.
func (t *Table) pace(row []float32, step *optim.Step) float32 {
	factor := float32(1)
	if t.age > 0 {
		age := &row[t.age]
		boosted := t.schema.Boost > 0 && *age >= 0 && *age < boostEnd
		switch {
		case *age < 0:
			*age--
		case boosted || t.schema.settles():
			*age++
		}
		switch {
		case boosted && *age == 1:
			return 1 // a single record says little, and most new values never get a second
		case boosted:
			return t.schema.Boost
		case t.schema.settles():
			factor = t.schema.Settling.factor(*age, *step)
		}
	}
	if t.schema.Frequent == 0 {
		return factor
	}
	count := uint64(step.Count) << t.schema.Growth.Halvings(int64(step.T))
	if most := uint64(t.schema.Frequent); count > most {
		return factor * float32(most) / float32(count)
	}
	return factor
}

// mayBeFrequent reports whether so many occurrences can slow a row down. Most rows have too few, and need no call of pace.
func (t *Table) mayBeFrequent(count uint32) bool {
	return uint64(count)<<t.schema.Growth.Doublings > uint64(t.schema.Frequent)
}

// scaleUpdate multiplies the update that has turned t.unpaced into the weights of a row.
func (t *Table) scaleUpdate(row []float32, factor float32) {
	for i, was := range t.unpaced {
		row[i] = kernel.Canonical(was + float32(factor*(row[i]-was)))
	}
}

// InheritAge gives a row the age of one in another table. A row that has not counted its updates
// in the same way is taken to be trained; from is nil for those of an exported model.
func (t *Table) InheritAge(row []float32, from *Table, old []float32) {
	switch {
	case t.age == 0:
	case from != nil && from.age > 0 && from.schema.settles() == t.schema.settles():
		*t.word(row, t.age) = *from.word(old, from.age)
	case t.schema.settles():
		*t.word(row, t.age) = olderAge
	default:
		*t.word(row, t.age) = boostEnd
	}
}
