// Package leak measures what columns say about a label, and finds those that may give it away because they get their values only
// after a record is scored. Search examines the columns that enter a job. The publishing gate compares what InSample measures
// from day to day. All results depend on the records alone, and not on the number of cores.
package leak

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

const (
	// often is how many records show that something is no accident.
	often = 20
	// fewValues is how many different values may all be the states of something.
	fewValues = 12
	// threadsMax bounds the threads, each of which holds some numbers for every record of the sample.
	threadsMax = 16
)

// Finding is a column that may be a leak. It could also be an honest feature, unless it restates the label.
type Finding struct {
	Column *Column
	// Partner is the other column of a pair that gives the label away, or nil. Column is the likelier culprit.
	Partner *Column
	// Why continues a sentence that begins with the column's name, or with both names of a pair.
	Why string
	// Restates says that the column has the label in other words.
	Restates bool
}

// Search returns the suspects among some columns, the surest first. A column may occur twice. The keys are ids that may determine
// other columns, as the key of a side table does.
func Search(l *Label, columns, keys []*Column) (found []Finding) {
	p := newProbe(l)
	clues, sure := make([]clue, len(columns)), make([]Finding, len(columns))
	each(len(columns), func(i int) {
		clues[i] = p.clueOf(columns[i])
		sure[i] = l.givenAwayBy(clues[i], p.limit)
	})
	var rest []clue
	for i, one := range clues {
		if sure[i].Why != "" {
			found = append(found, sure[i])
		} else if one.cells.Values > 1 {
			rest = append(rest, one)
		}
	}
	for _, pair := range p.pairs(slices.Clone(rest)) {
		why := fmt.Sprintf("together explain %.0f%% of %q, far more than each alone", math.Floor(100*(1-pair.unexplained)), l.name)
		found = append(found, Finding{Column: pair.a.Column, Partner: pair.b.Column, Why: why})
	}
	return append(found, l.partlyGivenAwayBy(rest, keys)...)
}

// givenAwayBy returns the finding of a column that tells nearly all of the label, or of one of its outcomes. Its Why is empty for any other.
func (l *Label) givenAwayBy(c clue, limit float64) Finding {
	marked := l.markedBy(c.Column)
	f := Finding{Column: c.Column, Restates: l.restatedBy(c.Column) || marked >= 0 && l.binary()}
	switch {
	case f.Restates || c.unexplained < limit:
		f.Why = fmt.Sprintf("predicts %q almost perfectly", l.name)
	case marked >= 0:
		f.Why = fmt.Sprintf("tells exactly when %q is %.40q", l.name, l.texts[marked])
	}
	return f
}

// partlyGivenAwayBy finds the leaks that tell only a part of the label, by signs that honest columns hardly ever have.
func (l *Label) partlyGivenAwayBy(clues []clue, keys []*Column) (found []Finding) {
	byKey := make([]keyed, len(keys))
	each(len(keys), func(k int) { byKey[k] = l.keyedBy(keys[k]) })
	dominant := l.dominantJoined(clues)
	why := make([]string, len(clues))
	each(len(clues), func(i int) {
		c := clues[i].Column
		why[i] = cmp.Or(l.countedIn(c, byKey), l.decidedBy(c), dominant[i])
	})
	for i, c := range clues {
		if why[i] != "" {
			found = append(found, Finding{Column: c.Column, Why: why[i]})
		}
	}
	return found
}

// A joined column is dominant if it explains this share of the label, and so many times what any column of the records does.
const dominantShare, dominantRatio = 0.45, 3

// dominantJoined says for each column why it is a dominant one of a side table, or nothing. Such a table has today's state of
// each key, such as a customer's plan, which the outcome may have changed.
func (l *Label) dominantJoined(clues []clue) []string {
	why, shares := make([]string, len(clues)), make([]float64, len(clues))
	if !slices.ContainsFunc(clues, func(c clue) bool { return c.Joined }) {
		return why
	}
	records := numbering.UpTo(len(l.Codes))
	each(len(clues), func(i int) { shares[i] = l.explainedBy(clues[i].groups(records)).Share })
	own := 0.0
	for i, c := range clues {
		if !c.Joined {
			own = max(own, shares[i])
		}
	}
	for i, c := range clues {
		if c.Joined && shares[i] > max(dominantShare, dominantRatio*own) {
			const format = "comes from a side table, which may have today's state, and explains %.0f%% of %q, while no column of the records explains over %.0f%%"
			why[i] = fmt.Sprintf(format, 100*shares[i], l.name, math.Ceil(100*own))
		}
	}
	return why
}

// each calls f with the numbers below n, side by side.
func each(n int, f func(i int)) {
	parallel.For(n, parallel.Cores(threadsMax), func(_, i int) { f(i) })
}
