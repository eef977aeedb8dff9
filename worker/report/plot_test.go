package report

import "testing"

// A logarithmic axis has some ticks, and no more than there is room for, whatever it spans.
func TestLogarithmicAxisHasAFewTicks(t *testing.T) {
	t.Parallel()
	for _, xs := range [][]float64{{300}, {2.2, 4.4}, {0, 1, 9}, {7, 60}, {3, 900}, {1, 99_999}} {
		s := xAxis{unit: 1, log: true}.scale(xs, 4)
		if n := len(s.ticks); n < 2 || n > 6 {
			t.Errorf("%v: from %g to %g the ticks are %v", xs, s.lo, s.hi, s.ticks)
		}
		for _, v := range s.ticks {
			if v < s.lo || v > s.hi {
				t.Errorf("%v: the tick %g is not between %g and %g", xs, v, s.lo, s.hi)
			}
		}
	}
}
