package leak

import (
	"fmt"
	"slices"
)

// Honest columns make an outcome more or less likely. These tests find the columns that make it certain.

// exact reports whether a rule is wrong in hardly any records, even compared with the rarer of the two sides that it tells apart.
func (l *Label) exact(wrong, side int) bool {
	rarer := min(side, l.present-side)
	return rarer >= often && 1000*wrong < l.present && often*wrong < rarer
}

// restatedBy reports whether a column has frequent categories, with one label each. Of classes it must have no more than the label.
func (l *Label) restatedBy(c *Column) bool {
	different := c.Values - int(indicator(c.missing() >= 0))
	if l.regression() || l.present < often*different || !l.binary() && c.Values > l.Values || l.binary() && c.Kind == Number && c.Values > fewValues {
		return false
	}
	counts := make([]int, c.Values*l.Values)
	for r, y := range l.Codes {
		if y >= 0 {
			counts[int(c.Codes[r])*l.Values+int(y)]++
		}
	}
	wrong := l.present
	for of := range slices.Chunk(counts, l.Values) {
		wrong -= slices.Max(of)
	}
	return l.exact(wrong, slices.Max(l.counts)) && c.Values < l.present-slices.Max(l.counts)
}

// markedBy returns an outcome that records have exactly when a column is blank, or exactly when it is not; otherwise -1.
// Blank is a missing value or the most frequent one, such as an amount of 0.
func (l *Label) markedBy(c *Column) int {
	sizes := c.sizes()
	for _, blank := range []int{c.missing(), largest(sizes)} {
		if blank < 0 || sizes[blank] < often {
			continue
		}
		counts, blanks := l.outcomesWith(c, blank)
		for y, all := range l.counts {
			if wrong := all + blanks - 2*counts[y]; l.exact(min(wrong, l.present-wrong), all) {
				return y
			}
		}
	}
	return -1
}

// outcomesWith counts the outcomes of the records in which a column has some value, and returns the sum too.
func (l *Label) outcomesWith(c *Column, value int) (counts []int, records int) {
	counts = make([]int, l.Values)
	for r, y := range l.Codes {
		if int(c.Codes[r]) == value && y >= 0 {
			counts[y]++
			records++
		}
	}
	return counts, records
}

const (
	// It takes decidedRecords to decide an outcome, among which chance would have given decidedOthers other outcomes.
	decidedRecords, decidedOthers = 100, 36
	// They must have decidedShare of the outcome's records, or else they matter little. Logs have faults, so strayShare of the other outcomes may occur.
	decidedShare, strayShare = 0.02, 0.005
)

// decidedBy says how a column decides the label in one direction, or nothing. Nobody converts without a visit, which is an earlier
// step of the funnel, and everybody with a refund has converted.
func (l *Label) decidedBy(c *Column) string {
	for _, value := range c.states() {
		counts, records := l.outcomesWith(c, value)
		called := fmt.Sprintf("%.40q", c.Texts[value])
		if c.Texts[value] == "" {
			called = "missing"
		}
		if why := l.decision("is "+called, counts, records); why != "" {
			return why
		}
		for y, all := range l.counts {
			counts[y] = all - counts[y]
		}
		if why := l.decision("is not "+called, counts, l.present-records); why != "" {
			return why
		}
	}
	return ""
}

// states returns the values that may say what has happened to a record: all of a few, or else the blank ones. A date is no state, and
// neither is the most frequent of many ids.
func (c *Column) states() (values []int) {
	sizes := c.sizes()
	missing := c.missing()
	if missing >= 0 {
		values = append(values, missing)
	}
	usual := largest(sizes)
	for v, n := range sizes {
		blank := v == usual && (c.Kind == Number || 2*n > len(c.Codes))
		if v != missing && c.Kind != Time && (blank || c.Values <= fewValues && c.Kind != ID) {
			values = append(values, v)
		}
	}
	return values
}

// decision describes the records of which something is true, if they have one outcome. counts has their outcomes.
func (l *Label) decision(condition string, counts []int, records int) string {
	y := largest(counts)
	others := float64(records) * float64(l.present-l.counts[y]) / float64(l.present)
	if records < decidedRecords || others < decidedOthers || float64(records) < decidedShare*float64(l.counts[y]) || float64(records-counts[y]) > strayShare*others {
		return ""
	}
	return fmt.Sprintf("decides %q in one direction: that is %.40s in %d of the %d records in which it %s", l.name, l.texts[y], counts[y], records, condition)
}
