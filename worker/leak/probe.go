package leak

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

const (
	// A probe has up to probedMax records, and tries the pairs of up to pairedMax columns.
	probedMax, pairedMax = 8000, 40
	// A leak leaves less than these shares of a label's variation unexplained. Honest columns explain much of a number. The
	// time of a later event shows only roughly against another column, such as the week that was booked.
	classLeak, numberLeak, timeLeak = 0.1, 0.01, 0.3
)

// probe measures how much of a label's variation something leaves unexplained: how much the labels of records differ that
// are neighbors by it, relative to those of any two records. That needs no model, and suits classes and numbers alike.
type probe struct {
	rows []int // in a random order
	// y has the class of each, or the rank of its number.
	y      []float64
	number bool
	// chance is the mean distance between labels, and limit the unexplained share below which a column is a leak.
	chance, limit float64
}

// newProbe draws the records. It takes fewer of frequent classes, so that a rare one is not missed.
func newProbe(l *Label) *probe {
	p := &probe{number: l.regression(), limit: classLeak}
	taken := make([]int, l.Values)
	for _, r := range shuffled(len(l.Codes), 0) {
		if y := l.Codes[r]; y >= 0 && len(p.rows) < probedMax && taken[y] < probedMax/2 {
			p.rows = append(p.rows, r)
			taken[y]++
		}
	}
	p.rows = pick(p.rows, shuffled(len(p.rows), 1))
	for _, y := range pick(l.Codes, p.rows) {
		if p.number {
			p.y = append(p.y, l.numbers[y])
		} else {
			p.y = append(p.y, float64(y))
		}
	}
	if p.number {
		p.y = ranks(p.y, ascending(p.y))
		p.limit = numberLeak
	}
	for i := 1; i < len(p.y); i++ {
		p.chance += p.distance(i-1, i) / float64(len(p.y)-1)
	}
	return p
}

// shuffled returns the numbers below n in an order that depends only on the seed.
func shuffled(n int, seed uint64) []int {
	all := numbering.UpTo(n)
	for i := range all {
		k := random.Below(random.Word(0, seed), uint64(i), uint64(i+1))
		all[i], all[k] = all[k], all[i]
	}
	return all
}

func (p *probe) distance(a, b int) float64 {
	off := p.y[a] - p.y[b]
	if p.number {
		return float64(off * off)
	}
	return min(1, math.Abs(off))
}

// share returns the unexplained share for the summed distance of some pairs. The margin keeps small tables, where a good
// feature can be perfect by luck, from raising an alarm.
func (p *probe) share(sum float64, pairs int) float64 {
	return (sum/p.chance + float64(100*p.limit/max(p.chance, indicator(p.number)))) / float64(pairs)
}

// byValue takes records of the same value for neighbors, if they follow each other in some order. All values that occur once count as the same.
func (p *probe) byValue(c Coded, order []int) float64 {
	sizes := c.sizes()
	after := make([]int, c.Values+1)
	sum, pairs := 0.0, 0
	for _, i := range order {
		v := c.Codes[i]
		if sizes[v] == 1 {
			v = int32(c.Values)
		}
		if after[v] > 0 {
			sum, pairs = sum+p.distance(after[v]-1, i), pairs+1
		}
		after[v] = i + 1
	}
	return p.share(sum, pairs)
}

// byOrder takes records for neighbors that are next to each other by a number. Most numbers fail on a few records already.
func (p *probe) byOrder(value func(i int) float64) float64 {
	type record struct {
		value float64
		at    int
	}
	for n := 32; ; n *= 4 {
		all := make([]record, min(int(float64(n)/max(p.chance, 1e-3)), len(p.y)))
		for i := range all {
			all[i] = record{value(i), i}
		}
		slices.SortFunc(all, func(a, b record) int { return cmp.Or(cmp.Compare(a.value, b.value), a.at-b.at) })
		sum := 0.0
		for i := 1; i < len(all); i++ {
			sum += p.distance(all[i-1].at, all[i].at)
		}
		if len(all) == len(p.y) || 2*sum > p.chance*float64(len(all)) {
			return p.share(sum, len(all)-1)
		}
	}
}

// clue is a column in the records of a probe.
type clue struct {
	*Column
	cells       Coded     // its categories, or bins
	amounts     []float64 // nil unless it has numbers or times
	order       []int     // the records, ascending by amount
	words       []string
	unexplained float64
}

func (p *probe) clueOf(c *Column) clue {
	const bins = 128
	one := clue{Column: c, order: numbering.UpTo(len(p.rows))}
	one.cells = codedBy(new(numbering.Keys), len(p.rows), func(i int) uint64 { return uint64(c.Codes[p.rows[i]]) })
	one.words = make([]string, len(p.rows))
	for i, r := range p.rows {
		one.words[i] = c.Texts[c.Codes[r]]
	}
	one.unexplained = p.byValue(one.cells, one.order)
	if c.Amount != nil {
		one.amounts = c.amounts(p.rows)
		one.order = ascending(one.amounts)
		one.unexplained = min(one.unexplained, p.byOrder(func(i int) float64 { return one.amounts[i] }))
	}
	if one.amounts != nil && one.cells.Values > bins {
		one.cells.Values = bins
		for i, rank := range ranks(one.amounts, one.order) {
			one.cells.Codes[i] = int32(rank * bins)
		}
	}
	return one
}

// pair is two columns that give a label away together. a is the likelier culprit.
type pair struct {
	a, b        clue
	unexplained float64
}

// pairs returns those that explain nearly all of the label, and far more than each member does. Each column is in at most one.
func (p *probe) pairs(clues []clue) (found []pair) {
	slices.SortStableFunc(clues, func(a, b clue) int { // times first, then those that say most alone
		return cmp.Or(cmp.Compare(indicator(b.Kind == Time), indicator(a.Kind == Time)), cmp.Compare(a.unexplained, b.unexplained))
	})
	clues = clues[:min(len(clues), pairedMax)]
	withLater := make([][]pair, len(clues))
	each(len(clues), func(i int) {
		a := clues[i]
		keys := new(numbering.Keys)
		for _, b := range clues[i+1:] {
			both := pair{a, b, p.together(a, b, keys)}
			limit := p.limit
			if b.Kind == Time && b.mostlyAfter(a) {
				both.a, both.b = b, a
			}
			if both.a.Kind == Time && !p.number {
				limit = timeLeak
			}
			if both.unexplained < min(limit, a.unexplained/2.5, b.unexplained/2.5) {
				withLater[i] = append(withLater[i], both)
			}
		}
	})
	found = slices.Concat(withLater...)
	slices.SortStableFunc(found, func(a, b pair) int { return cmp.Compare(a.unexplained, b.unexplained) })
	named := map[*Column]bool{}
	return slices.DeleteFunc(found, func(x pair) bool {
		known := named[x.a.Column] || named[x.b.Column]
		named[x.a.Column], named[x.b.Column] = true, true
		return known
	})
}

func (c clue) mostlyAfter(other clue) bool {
	votes := 0
	for i, v := range c.amounts {
		votes += cmp.Compare(v, other.amounts[i])
	}
	return votes > 0
}

// together tries each column within the values of the other, the arithmetic of numbers, and whether texts are equal. It overwrites keys.
func (p *probe) together(a, b clue, keys *numbering.Keys) float64 {
	least, x, y := min(p.byValue(a.cells, b.order), p.byValue(b.cells, a.order)), a.amounts, b.amounts
	if x == nil || y == nil {
		both := codedBy(keys, len(p.rows), func(i int) uint64 { return uint64(int(a.cells.Codes[i])*b.cells.Values + int(b.cells.Codes[i])) })
		return min(least, p.byValue(both, a.order), p.byOrder(func(i int) float64 { return indicator(a.words[i] == b.words[i]) }))
	}
	return min(least, p.byOrder(func(i int) float64 { return x[i] - y[i] }), p.byOrder(func(i int) float64 { return x[i] + y[i] }),
		p.byOrder(func(i int) float64 { return x[i] * y[i] }), p.byOrder(func(i int) float64 { return x[i] / y[i] }))
}
