package optim

// timing is a Block's cache of what a timetable has computed. Most rows of a step share their gap with others.
type timing struct {
	*timetable
	// kept has the gaps by their length, modulo its own.
	kept []keptGap
	// gaps are those of the block's rows, and swappedRows lists the rows whose average stands in the place of their weights.
	gaps        gapLanes
	swappedRows []int
	byRow       [BlockRows]gapFactors
	last        keptStep
}

// gapsKept is how many gaps a timing keeps.
const gapsKept = 512

type keptGap struct {
	last, to uint64
	known    bool
	swapped  bool // after step last
	factors  gapFactors
}

// keptStep has the factors of one step.
type keptStep struct {
	at   Step
	rate float32
	// plain and ahead make the first moment of the direction, without and with looking ahead.
	plain, ahead                   momentShares
	correct2, average, averageRest perRow
}

// momentShares are updateLanes.old and updateLanes.fresh.
type momentShares struct{ old, fresh float32 }

// setGaps computes the gaps from the last step of each row to another.
func (t *timing) setGaps(last *[BlockRows]uint64, to uint64, factor MeanRate) {
	if t.kept == nil {
		t.kept = make([]keptGap, gapsKept)
	}
	t.swappedRows = t.swappedRows[:0]
	var rows [BlockRows][]float32
	for i, from := range last {
		from = min(from, to)
		k := &t.kept[(to-from)%gapsKept]
		if k.last != from || k.to != to || !k.known {
			*k = keptGap{last: from, to: to, known: true, swapped: t.swapped(from), factors: t.gap(from, to, factor)}
		}
		if k.swapped {
			t.swappedRows = append(t.swappedRows, i)
		}
		t.byRow[i] = k.factors // a later row may replace the entry
		rows[i] = t.byRow[i][:]
	}
	loadLanes(t.gaps[:], &rows)
}

// step returns the factors of a step. constant are those that all steps share.
func (t *timing) step(constant *stepFactors, s Step) *keptStep {
	k := &t.last
	if k.at == s {
		return k
	}
	f := *constant
	f.at, f.Correct1 = s, float32(1/(1-t.first.to(s.T)))
	k.at, k.rate = s, t.rate(s.T, s.Rate)
	if s.Trust != 0 {
		k.rate *= s.Trust
	}
	k.plain = momentShares{f.Beta1 * f.Correct1, f.Rest1 * f.Correct1}
	k.ahead = k.plain
	if t.c.LookAhead > 0 {
		a := f.lookingAhead(t.c.LookAhead)
		k.ahead = momentShares{a.Beta1 * a.Correct1, a.Rest1 * a.Correct1}
	}
	kept := averageKept(s.T-1, s.T)
	k.correct2 = everyLane(float32(1 / (1 - t.second.to(s.T))))
	k.average, k.averageRest = everyLane(float32(kept)), everyLane(float32(1-kept))
	return k
}
