package strategy

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
)

// Ladder is the strategy that measures what fields and their rare rows are worth, and spends the budget by that.
const Ladder = "ladder"

var ladderDefinition = Definition{
	Name: Ladder, About: "measures how much each field and its rare values contribute, and divides the budget among rows, dimensions and precision accordingly",
	Precisions: true, Continues: true, complete: true,
	begin: func(cfg Config, s Space, limit int64) Strategy {
		return &ladder{space: s, limit: limit, several: cfg.Pareto || cfg.Tolerance > 0, probing: probing{told: map[Candidate]Trial{}}}
	},
}

// ladder asks a frozen supernet only what that can tell: how much AUC is lost without a table, and without its rare rows.
// Of widths and bits it is a poor judge, because the winner learns to do with what it gets. These go by a rule: see cramp.
type ladder struct {
	space Space
	limit int64
	// several: candidates of smaller sizes are wanted, too, and scores choose among them.
	several bool
	probing
	chosen []Candidate
}

// Ask implements Strategy.
func (l *ladder) Ask() []Candidate {
	switch l.stage++; l.stage {
	case 1:
		return l.probes()
	case 2:
		l.chosen = l.spend()
		return l.chosen
	}
	return nil
}

// named implements namer.
func (l *ladder) named() ([]Candidate, bool) { return l.chosen, !l.several }

// probes are the supernet, and for every table the supernet with that one at its narrowest, or with fewer of its rows.
func (l *ladder) probes() []Candidate {
	s, full := l.space, l.space.Largest()
	all := []Candidate{full}
	for t, f := range s.Fields[:s.Tables()] {
		all = add(all, full.With(t, f.Choices[0]))
		for _, level := range l.levels(t) {
			all = add(all, l.withLevel(full, t, level))
		}
	}
	return all
}

// levels are those that a table may have. One that is a small part of the budget keeps its rows, which spares their probes.
func (l *ladder) levels(table int) []int {
	s := l.space
	if !s.choosesRows() {
		return []int{0}
	}
	all := s.Fields[s.Tables()+table].Choices
	if s.tableSize(s.Largest(), table) < min(l.limit, s.Size(s.Largest()))/int64(s.Tables()) {
		return all[len(all)-1:]
	}
	return all
}

func (l *ladder) withLevel(c Candidate, table, level int) Candidate {
	if level == 0 {
		return c
	}
	return c.With(l.space.Tables()+table, level)
}

// lost is the merit that a probe loses.
func (l *ladder) lost(probe Candidate) float64 {
	return max(0, l.told[l.space.Largest()].screenMerit()-l.told[probe].screenMerit())
}

// rung is one form of a table.
type rung struct {
	Offer
	width, level, precision int
}

// rungs lists the forms of a table that no smaller one matches, by size.
func (l *ladder) rungs(table int) []rung {
	s, full := l.space, l.space.Largest()
	f, levels := s.Fields[table], l.levels(table)
	worth, dropped := l.lost(full.With(table, f.Choices[0]))+leastWorth, 0.0
	var all []rung
	for _, level := range slices.Backward(levels) {
		kept := l.withLevel(full, table, level)
		dropped = min(worth, max(dropped, l.lost(kept))+costFloor) // fewer rows never gain: that is noise
		for _, width := range f.Choices {
			for p := range max(1, len(s.Fields[len(s.Fields)-1].Precisions)) {
				r, precision := rung{width: width, level: level, precision: p + 1}, embedding.F32
				c := l.with(kept, table, r)
				if s.choosesPrecisions() {
					precision = s.Fields[len(s.Fields)-1].Precisions[p]
				}
				r.Size, r.Loss = s.tableSize(c, table), dropped+float64((worth-dropped)*cramp(width, precision))
				all = append(all, r)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b rung) int { return cmp.Or(cmp.Compare(a.Size, b.Size), cmp.Compare(a.Loss, b.Loss)) })
	best := all[:1]
	for _, r := range all[1:] {
		if r.Loss < best[len(best)-1].Loss {
			best = append(best, r)
		}
	}
	return best
}

// with gives a table of a candidate a form.
func (l *ladder) with(c Candidate, table int, r rung) Candidate {
	s := l.space
	if c = l.withLevel(c.With(table, r.width), table, r.level); s.choosesPrecisions() {
		c = c.With(len(s.Fields)-s.Tables()+table, r.precision)
	}
	return c
}

// leastWorth is that of a table which seems to have none: the part of a validation split tells no less.
const leastWorth = 1e-5

// useful is how many bits of a weight the winner gets use of, about; 3.5 in all other formats.
var useful = map[string]float64{embedding.Int1: 0.95, embedding.Int2: 2, embedding.Int3: 2.7, embedding.Int4: 3.1, embedding.Int8: 3.49}

// cramp is the share of its worth that a table loses when it is retrained with narrow rows of few bits. It falls with the
// useful bits of a row to the power of 1.5, as the AUC of one width for all does on Frappe.
func cramp(width int, precision string) float64 {
	if width == 0 {
		return 1
	}
	bits := float64(width) * cmp.Or(useful[precision], 3.5)
	return min(1, crampAtOneBit/(bits*math.Sqrt(bits)))
}

const crampAtOneBit = 0.8

// spend returns the candidate for the limit, and those for shares of it where several are wanted.
func (l *ladder) spend() (made []Candidate) {
	s, shares := l.space, greedySizes
	if !l.several {
		shares = shares[:1]
	}
	rungs, offers := make([][]rung, s.Tables()), make([][]Offer, s.Tables())
	for t := range rungs {
		rungs[t] = l.rungs(t)
		for _, r := range rungs[t] {
			offers[t] = append(offers[t], r.Offer)
		}
	}
	for _, most := range sizes(s, l.limit, shares) {
		c := s.Largest()
		for t, i := range Cheapest(offers, most) {
			c = l.with(c, t, rungs[t][i])
		}
		if s.Size(c) > l.limit { // the small tables must lose rows, too
			c = s.Smallest()
		}
		made = add(made, c)
	}
	return made
}
