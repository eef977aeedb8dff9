package schema

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
)

// The embeddings of two fields learn whatever of their interaction has a low rank, and from far fewer records than a cross needs.
// A cross would then only keep the network from that.

const (
	// factorsMax is the highest rank that is tried, and factorRounds how often each factor is fitted in turn.
	factorsMax, factorRounds = 4, 6
	// pairedIDs is of how many ids the products of embeddings are tried.
	pairedIDs = 4
)

// cell is a combination of two values.
type cell struct {
	of [2]int32
	// trained and held are the sums over its records in one fold of the cross-validation.
	trained, held derivatives
	// effect is the sum of the factors so far.
	effect float32
}

// needsPairs reports whether a product of the embeddings of two ids gains more than gainMin.
func (m *additive) needsPairs(ids []coded, gainMin float64) bool {
	for i, a := range ids {
		if slices.ContainsFunc(ids[:i], func(b coded) bool { return m.factorizedGain(a, b, a.with(b)) > gainMin }) {
			return true
		}
	}
	return false
}

// factorizedGain is gain for a product of embeddings of a and b, in the place of a weight for each of their combinations both.
func (m *additive) factorizedGain(a, b, both coded) (gain float64) {
	if a.values < b.values {
		a, b = b, a
	}
	var gains [2]float64
	each(len(gains), func(j int) {
		var slope, bend [factorsMax]float64
		for _, o := range m.outputs {
			for k := range uint8(folds) {
				cells := m.cells(o, k, a, b, both)
				for rank := range factorsMax {
					addFactor(cells, [2]int{a.values, b.values}, penalties[j], rank)
					for _, c := range cells {
						slope[rank] += float64(c.held.residual * c.effect)
						bend[rank] += float64(c.held.curvature * c.effect * c.effect)
					}
				}
			}
		}
		for rank := range factorsMax {
			gains[j] = max(gains[j], newtonGain(slope[rank], bend[rank]))
		}
	})
	return max(gains[0], gains[1])
}

func (m *additive) cells(o *output, fold uint8, a, b, both coded) []cell {
	cells := make([]cell, both.values)
	for i, code := range both.codes {
		c := &cells[code]
		c.of = [2]int32{a.codes[i], b.codes[i]}
		if m.fold[i] == fold {
			c.held.add(o.held[i])
		} else if m.trains(fold, m.fold[i]) {
			c.trained.add(o.trained[i][fold])
		}
	}
	return cells
}

// addFactor fits one more number for each value of the two fields, by alternating least squares. Those of the second field
// are scaled to a mean square of 1, so that the penalty means for the first what it does for a plain weight.
func addFactor(cells []cell, values [2]int, penalty float32, rank int) {
	factors := [2][]float32{make([]float32, values[0]), make([]float32, values[1])}
	for v := range factors[1] {
		factors[1][v] = float32(2*random.Below(uint64(rank), uint64(v), 2)) - 1
	}
	for round := 0; ; round++ {
		fitFactor(cells, factors, 0, penalty)
		if round == factorRounds {
			break
		}
		fitFactor(cells, factors, 1, penalty)
		squares := 1e-20
		for _, x := range factors[1] {
			squares += float64(x * x)
		}
		for v := range factors[1] {
			factors[1][v] /= float32(math.Sqrt(squares / float64(values[1])))
		}
	}
	for i := range cells {
		c := &cells[i]
		c.effect += float32(factors[0][c.of[0]] * factors[1][c.of[1]])
	}
}

// fitFactor gives one side its best numbers for those of the other.
func fitFactor(cells []cell, factors [2][]float32, side int, penalty float32) {
	sums := make([]derivatives, len(factors[side]))
	for _, c := range cells {
		other, sum := factors[1-side][c.of[1-side]], &sums[c.of[side]]
		sum.residual += float32(other * (c.trained.residual - float32(c.trained.curvature*c.effect)))
		sum.curvature += float32(other * other * c.trained.curvature)
	}
	for v, sum := range sums {
		factors[side][v] = sum.residual / (sum.curvature + penalty)
	}
}
