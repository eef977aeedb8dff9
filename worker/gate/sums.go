package gate

import (
	"math"
	"math/big"

	"github.com/fathom-train/fathom/worker/report"
)

// sums has those of w, wx and wx², and the same with w², over numbers x with weights w.
type sums [6]float64

func (s *sums) add(w, x float64) {
	for i, power := range [3]float64{1, x, x * x} {
		s[i], s[3+i] = s[i]+float64(w*power), s[3+i]+float64(w*w*power)
	}
}

// count adds a record without a number.
func (s *sums) count(w float64) { s[0], s[3] = s[0]+w, s[3]+float64(w*w) }

func (s sums) weight() float64 { return s[0] }

// size is Kish's effective sample size.
func (s sums) size() float64 { return s[0] * s[0] / max(s[3], math.SmallestNonzeroFloat64) }

// mean returns the weighted mean. Its size follows from its variance: Kish's is far off when weights depend on labels.
func (s sums) mean() (e report.Estimate) {
	if s.weight() == 0 {
		return e
	}
	e.Mean, e.Size = s[1]/s[0], s.size()
	squares := func(s []float64) float64 { return s[2] - float64(2*e.Mean*s[1]) + float64(e.Mean*e.Mean*s[0]) }
	if spread, noise := squares(s[:3]), squares(s[3:]); spread > 1e-12*s[2] && noise > 0 {
		e.Deviation, e.Size = math.Sqrt(spread/s[0]), s[0]*(spread/noise)
	}
	return e
}

// shareOf returns the weighted share that the records have among all.
func (s sums) shareOf(all sums) report.Estimate {
	e := sums{all[0], s[0], s[0], all[3], s[3], s[3]}.mean()
	if rest := (sums{0: all[0] - s[0], 3: all[3] - s[3]}); min(s.size(), rest.size()) < leastNumbers {
		e.Size = min(e.Size, all.size()) // so few records may be light by chance
	}
	return e
}

// totals adds up sums without rounding, so that the order in which batches arrive does not matter.
type totals [][len(sums{})]big.Float

// exactBits spans all exponents of a float64.
const exactBits = 2200

func (t totals) add(batch []sums) {
	var term big.Float
	for k, s := range batch {
		for i, x := range s {
			if sum := &t[k][i]; x != 0 {
				sum.SetPrec(exactBits).Add(sum, term.SetFloat64(x))
			}
		}
	}
}

func (t totals) at(k int) (s sums) {
	for i := range s {
		s[i], _ = t[k][i].Float64()
	}
	return s
}
