package table

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
)

// No single learning rate suits all rows in a warm start. It has to be low, so that a day's few records
// do not undo what the rows have learned. A new row has nothing to lose, and would need many days at
// that rate. A row that most records read, such as that of a numeric field, moves all scores at once
// with every noisy step. So the updates of these two kinds of rows are scaled.

// boostEnd is the number of updates after which a row is no longer new.
const boostEnd = 16

// pace counts an update of a row, and returns the factor for it.
func (t *Table) pace(row []float32, step optim.Step) float32 {
	if t.age > 0 && row[t.age] < boostEnd {
		if row[t.age]++; row[t.age] == 1 {
			return 1 // a single record says little, and most new values never get a second
		}
		return t.schema.Boost
	}
	count := uint64(step.Count) << t.schema.Growth.Halvings(int64(step.T))
	if most := uint64(t.schema.Frequent); most > 0 && count > most {
		return float32(most) / float32(count)
	}
	return 1
}

// scaleUpdate multiplies the update that has turned t.unpaced into the weights of a row.
func (t *Table) scaleUpdate(row []float32, factor float32) {
	for i, was := range t.unpaced {
		row[i] = kernel.Canonical(was + float32(factor*(row[i]-was)))
	}
}

// InheritAge gives a row the age of one in another table. A row that has not counted its updates
// is taken to be trained; from is nil for those of an exported model.
func (t *Table) InheritAge(row []float32, from *Table, old []float32) {
	switch {
	case t.age == 0:
	case from != nil && from.age > 0:
		*t.word(row, t.age) = *from.word(old, from.age)
	default:
		*t.word(row, t.age) = boostEnd
	}
}
