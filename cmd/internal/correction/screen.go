package correction

import "math"

// A client can break, and then sends labels that are inverted or that lack a class. The publishing gate calls such a day damaged.
// The same two tests apply here, against the frozen scores, and the correction does not learn from the labels that fail them.

const (
	// screenBlock is the number of labels in a block. A window has 1, 2, 4 or up to screenBlocksMax blocks, so that a common label
	// is tested soon and a rare one at all.
	screenBlock, screenBlocksMax = 64, 1024
	// Damage must exceed screenSigmas standard errors. A class is lost if it is lostRatio times rarer than predicted.
	screenSigmas, lostRatio = 4, 10
)

// moments are sums over labels y and their frozen scores p.
type moments struct{ n, y, p, pp, py float64 }

func (m moments) minus(o moments) moments {
	return moments{m.n - o.n, m.y - o.y, m.p - o.p, m.pp - o.pp, m.py - o.py}
}

func (m moments) damaged() bool {
	return m.inverted() || lost(m.y, m.p) || lost(m.n-m.y, m.n-m.p)
}

// inverted reports whether higher scores clearly have fewer positives. A change of the label rate alone cannot cause that.
func (m moments) inverted() bool {
	const leastSpread = 1e-6 // equal scores leave only errors of rounding
	rate := m.y / m.n
	covariance := m.py - float64(rate*m.p)
	spread := max(m.pp-float64(m.p*m.p)/m.n, float64(leastSpread*m.pp))
	return min(m.y, m.n-m.y) > 0 && covariance < -screenSigmas*math.Sqrt(rate*(1-rate)*spread)
}

func lost(found, expected float64) bool {
	return found*lostRatio < expected && expected-found > screenSigmas*math.Sqrt(expected)
}

// screen finds the damaged ones among labels that come in the order of compare. Its findings depend only on those labels.
type screen struct {
	// total has the moments of all labels, complete those of the complete blocks, and before those of the labels before each of these.
	total, complete moments
	before          []moments
	// damaged has the numbers of the blocks that lie in or beside a damaged window, because damage begins and ends within a block.
	damaged map[int]bool
}

// add takes the next label, and reports whether all that was sound so far still is, and the label too.
func (s *screen) add(l *Label) (sound bool) {
	y, p := l.truth(), l.probability()
	t := s.total
	s.total = moments{t.n + 1, t.y + y, t.p + p, t.pp + float64(p*p), t.py + float64(p*y)}
	block := len(s.before)
	if s.total.n-s.complete.n < screenBlock {
		return !s.damaged[block]
	}
	s.before = append(s.before, s.complete)
	s.complete = s.total
	for blocks := 1; blocks <= screenBlocksMax; blocks *= 2 {
		first := max(0, block+1-blocks)
		if s.total.minus(s.before[first]).damaged() {
			s.mark(first-1, block+1)
			break
		}
	}
	return !s.damaged[block]
}

func (s *screen) mark(first, last int) {
	if s.damaged == nil {
		s.damaged = map[int]bool{}
	}
	for block := first; block <= last; block++ {
		s.damaged[block] = true
	}
}

// sound takes the first labels, and returns those that are not damaged.
func (s *screen) sound(labels []*Label) []*Label {
	for _, l := range labels {
		s.add(l)
	}
	if s.damaged == nil {
		return labels
	}
	var kept []*Label
	for i, l := range labels {
		if !s.damaged[i/screenBlock] {
			kept = append(kept, l)
		}
	}
	return kept
}
