package table

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// With Schema.Uses, a row has two more words: a number of occurrences of its value, and the step since which they were
// counted. Their quotient falls by itself while the value stays away, so no row is touched to age it, and there is no half-life to choose.

const (
	usesWords = 2
	// usesMost is how many occurrences are remembered. A value that has ceased is soon as rare as any other.
	usesMost = 32
	// usesFirst is what the first occurrence counts for: most values never have a second.
	usesFirst = 0.125
)

// use counts occurrences of the value of a row.
func (t *Table) use(row []float32, step uint64, count uint32) {
	if t.uses == 0 || count == 0 {
		return
	}
	n, age := t.word(row, t.uses), uint32(0)
	if *n == 0 {
		*n = usesFirst - 1
	} else {
		age = t.ageOf(row, step)
	}
	if *n += float32(count); *n > usesMost { // forget the oldest steps, and keep the quotient
		recent := uint32(float64(age) * usesMost / float64(*n))
		*n, age = *n*(float32(recent+1)/float32(age+1)), recent
	}
	*t.word(row, t.uses+1) = math.Float32frombits(uint32(step) - age)
}

// ageOf is for how many steps before this one the occurrences were counted. In mode async steps overlap.
func (t *Table) ageOf(row []float32, step uint64) uint32 {
	return uint32(step) - min(uint32(step), math.Float32bits(*t.word(row, t.uses+1)))
}

// Frequency estimates how often per step the value of a row occurs. The row may be whole or stored.
func (t *Table) Frequency(row []float32, step uint64) float32 {
	return *t.word(row, t.uses) / (float32(t.ageOf(row, step)) + 1)
}

// InheritUses gives a row the occurrences of one in another table, if both count them.
func (t *Table) InheritUses(row []float32, from *Table, old []float32) {
	for i := 0; i < usesWords && t.uses > 0 && from.uses > 0; i++ {
		*t.word(row, t.uses+i) = *from.word(old, from.uses+i)
	}
}

// assumeUses ranks a whole row that comes without occurrences by its weights, which grow with training.
func (t *Table) assumeUses(row []float32) {
	if t.uses > 0 && row[t.uses] == 0 {
		row[t.uses] = kernel.Canonical(usesMost - (usesMost-1)/(1+kernel.SumSquares(row[:t.width])))
	}
}
