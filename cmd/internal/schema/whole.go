package schema

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/radix"
)

// level is one value of a column of numbers, with the records that have it.
type level struct {
	value float64
	n     int
	code  int // in sample.valuesOf
}

// levels are in ascending order.
type levels []level

func (c *column) levels(s *sample) levels {
	return s.levels.get(c, func() levels {
		values := s.valuesOf(c)
		order := make([]radix.Entry, 0, values.values)
		for i, code := range values.inColumn {
			if c.distinct[code] != "" {
				order = append(order, radix.Entry{Key: radix.Of64(c.parsed[code]), Place: int32(i)})
			}
		}
		radix.Sort(order)
		all, sizes := make(levels, len(order)), values.sizes()
		for i, e := range order {
			all[i] = level{c.parsed[values.inColumn[e.Place]], sizes[e.Place], int(e.Place)}
		}
		return all
	})
}

// share is the part of the records whose level passes a test.
func (ls levels) share(test func(i int, l level) bool) float64 {
	some, all := 0, 0
	for i, l := range ls {
		if all += l.n; test(i, l) {
			some += l.n
		}
	}
	return float64(some) / float64(all)
}

// hashed reports whether most numbers are larger than anything that is counted.
func (ls levels) hashed() bool {
	return ls.share(func(_ int, l level) bool { return math.Abs(l.value) > 1e13 }) > 0.5
}

// coded reports whether large numbers recur exactly, though they are not round and the numbers beside them are
// much rarer or more frequent. Measurements do not do that.
func (ls levels) coded() bool {
	return ls.share(func(i int, l level) bool {
		beside := 0
		if i+1 < len(ls) && ls[i+1].value == l.value+1 {
			beside = ls[i+1].n
		}
		off := float64(l.n - beside)
		return math.Abs(l.value) >= 3000 && l.n >= 5 && math.Mod(l.value, 10) != 0 && off*off >= 5*float64(l.n+beside) && 3*math.Abs(off) > float64(l.n+beside)
	}) > 0.3
}

// erratic reports whether the frequency often jumps up and down from one number to the next, as the popularity of ids
// does. Multiples of 5 do not count, because people round amounts.
func (ls levels) erratic() bool {
	var pairs, rises, falls int
	for i := 1; i < len(ls); i++ {
		a, b := ls[i-1], ls[i]
		if b.value != a.value+1 || a.n+b.n < 30 || math.Mod(a.value*b.value, 5) == 0 {
			continue
		}
		if pairs++; b.n > 2*a.n {
			rises++
		} else if a.n > 2*b.n {
			falls++
		}
	}
	return min(rises, falls) >= max(3, pairs/6)
}

// counted reports whether the numbers begin near 0, and become rarer from one peak on, as counts do.
func (ls levels) counted() bool {
	rises := 0 // after the first fall
	fell := false
	for i := 1; i < len(ls); i++ {
		off := float64(ls[i].n - ls[i-1].n)
		if off*off > 9*float64(ls[i].n+ls[i-1].n) {
			if fell = fell || off < 0; fell && off > 0 {
				rises++
			}
		}
	}
	return fell && rises == 0 && math.Abs(ls[0].value) <= 1
}

// tailShare is the share of the records that a long tail has in the upper half of its range.
const tailShare = 0.01

// fading reports whether the numbers begin near 0 and thin out over many doublings, as counts with a long tail do. Ids
// fill their range up to its end, also if they are numbered by their frequency.
func (ls levels) fading(tailShare float64) bool {
	if len(ls) == 0 {
		return false
	}
	largest := ls[len(ls)-1].value
	high := slices.IndexFunc(ls, func(l level) bool { return l.value > largest/2 })
	for i := 1; i < len(ls); i++ {
		if ls[i].value > 8*max(1, ls[i-1].value) { // a placeholder such as 99999 is no tail
			return false
		}
	}
	return math.Abs(ls[0].value) <= max(1, largest/100) && 4*(len(ls)-high) < len(ls) && ls.share(func(i int, _ level) bool { return i >= high }) < tailShare
}

// frequentLevel is how many records a value needs so that it gains nothing from its neighbors.
const frequentLevel = 100

// ranked reports whether counted numbers fall from the first one on, end abruptly and have no gaps, as ids do that are numbered by their frequency.
func (ls levels) ranked() bool {
	if !ls.counted() {
		return false
	}
	first, middle, last := ls[0], ls[len(ls)/2], ls[len(ls)-1]
	return 2*first.n >= 3*middle.n && last.n >= frequentLevel && last.value-first.value == float64(len(ls)-1)
}

// effects say how any label depends on the numbers of a column. own: a value has a mean label that its neighbors do
// not share, as an id has. trend: whole ranges of values differ by more than that explains, as those of an amount do.
type effects struct{ own, trend bool }

func (s *sample) effects(c *column) (own, trend bool) {
	found := s.effectOf.get(c, func() (found effects) {
		ls := c.levels(s)
		for _, t := range s.targets {
			ordered := make([]tally, 0, len(ls))
			all := t.tallies(s.valuesOf(c).coded)
			for _, l := range ls {
				if all[l.code].n > 0 {
					ordered = append(ordered, all[l.code])
				}
			}
			own, trend := t.effects(ordered)
			found = effects{found.own || own, found.trend || trend}
		}
		return found
	})
	return found.own, found.trend
}

func (t *target) effects(ls []tally) (own, trend bool) {
	// What neighbors differ by beyond chance estimates the variance of the values' own means.
	var excess, weight, squares float64
	for i := 1; i < len(ls); i++ {
		a, b := ls[i-1], ls[i]
		if min(a.n, b.n) < 2 {
			continue
		}
		w := min(a.mass*b.mass/(a.mass+b.mass), 20/t.mean) // no pair decides alone
		e := float64((a.mean()-b.mean())*(a.mean()-b.mean())) - a.noise() - b.noise()
		excess, weight, squares = excess+float64(w*e), weight+w, squares+float64(w*e*w*e)
	}
	variance := 0.0
	if excess > 0 {
		variance = excess / weight / 2
	}

	const bins, chiSquareMax = 8, 35 // chance exceeds it once in 100,000 times
	var sums, weights [bins]float64
	var sum, all float64
	for i, l := range ls {
		w, b := 1/(variance+t.variance/l.mass), i*bins/len(ls)
		sums[b], weights[b], sum, all = sums[b]+float64(w*l.mean()), weights[b]+w, sum+float64(w*l.mean()), all+w
	}
	chiSquare := 0.0
	for b, w := range weights {
		if w > 0 {
			off := sums[b]/w - sum/all
			chiSquare += float64(w * off * off)
		}
	}
	return excess > 3*math.Sqrt(squares), chiSquare > chiSquareMax
}

// wholeField decides whether whole numbers measure something or name something: by their shape and by how the label
// depends on them. The column's name decides where both leave it open, and tryNumber may overrule the result.
func (c *column) wholeField(f field, s *sample) field {
	ls, hint := c.levels(s), c.hint()
	own, trend := s.effects(c)
	unsure := f.asNumber()
	unsure.unsure = true
	switch {
	case c.zeros && hint != amountHint, ls.hashed():
		return f.asCategory()
	case s.countsOfID(c):
		f = f.asNumber()
		f.settled = !s.partial(c)
		return f
	case hint == idHint && (len(ls) <= manyValues || len(s.targets) == 0 || !ls.fading(tailShare)):
		return f.asCategory()
	case hint == amountHint && own:
		return unsure
	case hint == amountHint:
		return f.asNumber()
	case !trend && c.numbersRecords():
		return f.leave("it numbers the records")
	case ls.coded() && !(trend && !own), ls.erratic() && !trend, ls.ranked() && !trend:
		return f.asCategory()
	case len(ls) <= fewValues && ls.counted():
		return unsure
	case len(ls) <= fewValues:
		return f.asCategory() // which loses nothing
	case trend && !own, ls.fading(tailShare), c.unique(): // if single values matter too, the column gets a second field later
		return f.asNumber()
	case own && len(ls) > manyValues && c.max-c.min < 1.5*float64(len(ls)) && (!trend || len(ls) > 10*manyValues):
		return f.asCategory() // ids that were dealt out in turn, perhaps in an order that matters
	}
	return unsure
}

// countsOfID reports whether a column has counts that an id determines, such as the followers of a user. Their frequencies jump as
// those of ids do, and their single values seem to matter, but both come from that id.
func (s *sample) countsOfID(c *column) bool {
	ls := c.levels(s)
	if len(ls) <= manyValues || ls.coded() || !ls.fading(5*tailShare) {
		return false
	}
	return slices.ContainsFunc(s.columns, func(id *column) bool {
		return id.different > c.different && (!id.numeric() || id.whole) && c.determinedBy(id)
	})
}

// numbersRecords reports whether each record has a number of its own, and these were dealt out in turn.
func (c *column) numbersRecords() bool {
	distinct := c.unique() || c.present < enough && c.different == c.present && c.hint() == idHint
	return distinct && (c.max-c.min < 2*float64(c.records) && c.min >= 0 && c.different == c.present || c.ascending())
}

// ascending reports whether the records are nearly in the order of the column.
func (c *column) ascending() bool {
	falls := 0
	for i := 1; i < len(c.codes); i++ {
		if c.parsed[c.codes[i]] < c.parsed[c.codes[i-1]] {
			falls++
		}
	}
	return 100*falls < len(c.codes)
}

// jagged reports whether a label goes up and down between many bins of whole numbers that become rarer from the first one on.
// Those may be ids that are numbered by their frequency, and the usual smoothing of bins would erase their effects.
func (s *sample) jagged(f field, bins coded) bool {
	// No bin counts for more than squareMax, so that a single step or peak does not decide.
	const squareMax = 9
	if !f.of.numeric() || !f.of.whole {
		return false
	}
	if ls := f.of.levels(s); !ls.counted() || slices.ContainsFunc(ls, func(l level) bool { return l.n > ls[0].n }) {
		return false
	}
	numbers, places := s.codedNumbers(f), make([]float64, bins.values)
	for i, bin := range bins.codes {
		places[bin] = numbers.numbers[numbers.codes[i]]
	}
	order := slices.DeleteFunc(upTo(len(places)), func(bin int) bool { return math.IsNaN(places[bin]) })
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(places[a], places[b]) })
	return slices.ContainsFunc(s.targets, func(t *target) bool {
		all := slices.DeleteFunc(pick(t.tallies(bins), order), func(a tally) bool { return a.n < frequentLevel })
		var chiSquare, free float64
		for i := 1; i+1 < len(all); i++ {
			a, b, c := all[i-1], all[i], all[i+1]
			off := b.mean() - float64((a.mean()+c.mean())/2)
			chiSquare += min(off*off/t.variance/(1/b.mass+0.25/a.mass+0.25/c.mass), squareMax)
			free++
		}
		return len(all) > crossBins && chiSquare > free+squareMax+float64(2*math.Sqrt(2*free))
	})
}
