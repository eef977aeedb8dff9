package schema

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/text"
)

var (
	// yes are the values of a label that mean a positive.
	yes = strings.Fields(`yes y t true clicked click positive pos converted bought good won win success accepted approved ja oui si sí sim да 是`)
	// negations are the words that make a value a negative. The "t" of didn't is one if other words stand before it.
	negations = strings.Fields(`no not non none never without didnt negative neg false nein nicht kein keine pas sans sin não nao nee niet нет не 否`)
	// negatingPrefixes make a negation of a word, as in unpaid.
	negatingPrefixes = strings.Fields(`un non not no in im dis 不 未 非 无 没`)
)

// isYes reports whether a label means a positive by itself.
func isYes(value string) bool {
	return number(value) > 0 || slices.Contains(yes, strings.ToLower(value))
}

// negates reports whether a label is a negation, by itself or of the other label.
func negates(value, other string) bool {
	words := wordsOf(value)
	prefix, derived := strings.CutSuffix(strings.Join(words, ""), strings.Join(wordsOf(other), ""))
	return number(value) == 0 || derived && slices.Contains(negatingPrefixes, prefix) ||
		len(words) > 1 && slices.Index(words, "t") > 0 && strings.ContainsAny(value, "'’") ||
		slices.ContainsFunc(words, func(word string) bool { return slices.Contains(negations, word) })
}

// positiveOfTwo returns the positive one of two labels, or "" if their words do not tell. How often they occur does not.
func (c *column) positiveOfTwo() string {
	values := c.values()
	for _, isPositive := range []func(value, other string) bool{
		func(value, other string) bool { return negates(other, value) },
		func(value, _ string) bool { return isYes(value) || value[0] == '>' },
		func(value, _ string) bool {
			return slices.Contains(outcomes, strings.ToLower(value)) || c.named(strings.ToLower(value))
		},
	} {
		if first, second := isPositive(values[0], values[1]), isPositive(values[1], values[0]); first && !second {
			return values[0]
		} else if second && !first {
			return values[1]
		}
	}
	return ""
}

// onlyPositives reports whether a label has a value only in its positive records, as after a left join with the clicks or their counts.
func (c *column) onlyPositives() bool {
	if c.different == 1 {
		value := c.values()[0]
		return c.present < len(c.codes) && !negates(value, "") && !(number(value) < 0)
	}
	return c.numeric() && c.whole && c.min == 1 && 2*c.present < len(c.codes) && c.called(slices.Concat(outcomes, outcomeCounts))
}

// fillNegatives gives the records without a label one that is negative.
func (c *column) fillNegatives() {
	c.setTexts(len(c.codes), func(r int) string { return cmp.Or(c.textOf(r), "0") })
}

// takeMissingForNegatives does so if the label has no other negatives.
func (l *label) takeMissingForNegatives() {
	if l.different == 2 && l.positive != "NA" { // as R writes a missing value
		l.markMissing([]string{"NA"})
	}
	switch {
	case l.positive != "":
		l.filled = l.present < len(l.codes) && l.every(l.test()) && !l.test()("0")
	case !l.onlyPositives():
	case l.different > 1:
		l.filled, l.positive = true, "> 0"
	default:
		l.filled, l.positive = true, l.values()[0]
	}
	if l.filled {
		l.fillNegatives()
	}
}

// askOfPositives asks which labels are positive. Only a rating's upper half is a safe guess: 1 and 2 are yes and no in a survey, and
// -1 may mean unknown.
func (d *Draft) askOfPositives(l *label) {
	if !l.guessed || l.different > 2 && l.min >= 0 {
		return
	}
	classes := "To predict each value as a class: " + typeFlag(l.name, typeCategorical)
	if l != d.label { // the flag is for the first label
		d.askAbout(l.name, "has the values %s, and nothing says which is positive. Write them as 0 and 1. %s", l.examples(), classes)
		return
	}
	const unclear = "has the values %s, and nothing says which is positive. Name it, as in --positive-label %s. %s"
	d.askAbout(l.name, unclear, l.examples(), text.Shell(l.positive), classes)
}
