package schema

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/leak"
)

// often is how many records show that something is no accident.
const often = 20

// findLeaks finds the columns that give a label away. It marks those that merely restate the label, to be left out. The
// others could be honest features, so they get a suspicion, which askOfLeaks puts to the user.
func (d *Draft) findLeaks(columns []*column, types map[string]string) {
	suspects := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
		kind := types[c.name]
		dropped := kind == typeDrop || kind == "" && c.isIndex()
		return d.isLabel(c) || d.hasRole(c) && kind == "" || dropped && !c.isTime() // a dropped time may still order the holdout
	})
	searched, keys := forSearch(suspects), forSearch(d.keysAmong(columns))
	own := func(c *leak.Column) *column { return suspects[slices.Index(searched, c)] }
	for _, l := range d.labels {
		for _, found := range leak.Search(l.forSearch(), searched, keys) {
			c := own(found.Column)
			if found.Partner == nil {
				c.restates = c.restates || found.Restates
				c.suspect("%s", found.Why)
				continue
			}
			partner := own(found.Partner)
			c.late = found.Column.Kind == leak.Time
			if slices.Contains(d.added, partner.name) && !slices.Contains(d.added, c.name) { // the job has done well without it
				c, partner = partner, c
			}
			if types[c.name] != typeDrop && types[partner.name] != typeDrop {
				c.suspect("and %q %s", partner.name, found.Why)
			}
		}
	}
}

// keysMax bounds the ids that are tried as the keys of totals, besides those of side tables.
const keysMax = 8

// keysAmong returns the columns by which totals may have been joined: the keys of the side tables, and the ids with the most
// values that recur, because the records may have been joined beforehand.
func (d *Draft) keysAmong(columns []*column) []*column {
	ids := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
		return c.different <= manyValues || 10*c.different > 9*c.present || c.numeric() && c.hint() != idHint || c.isTime()
	})
	slices.SortStableFunc(ids, func(a, b *column) int { return b.different - a.different })
	ids = ids[:min(len(ids), keysMax)]
	for _, t := range d.data.SideTables {
		if key := columnNamed(columns, t.JoinedOn()); key != nil && !slices.Contains(ids, key) {
			ids = append(ids, key)
		}
	}
	return ids
}

// forSearch describes some columns to package leak.
func forSearch(columns []*column) []*leak.Column {
	all := make([]*leak.Column, len(columns))
	each(len(columns), func(i int) {
		c := columns[i]
		one := &leak.Column{Name: c.name, Coded: leak.Coded{Codes: c.codes, Values: len(c.distinct)}, Texts: c.distinct, Joined: c.joined}
		switch {
		case c.time || c.isTime():
			one.Kind = leak.Time
		case c.hint() == idHint && c.different > 2:
			one.Kind = leak.ID
		case c.numeric():
			one.Kind = leak.Number
		}
		if c.numeric() || one.Kind == leak.Time || c.isTimeOfDay() {
			one.Amount = func(code int32) float64 { return c.amountOf(int(code)) }
		}
		all[i] = one
	})
	return all
}

// forSearch describes what the label's task tells apart to package leak.
func (l *label) forSearch() *leak.Label {
	outcomes := leak.Coded{Codes: slices.Clone(l.codes), Values: len(l.distinct)}
	var numbers []float64
	texts := l.distinct
	switch positive := l.test(); {
	case l.regression():
		for _, t := range l.distinct {
			numbers = append(numbers, number(t))
		}
	case !l.multiclass():
		outcomes = leak.Coded{Codes: mapped(l.column, nil, func(t string) int32 { return int32(indicator(positive(t))) }), Values: 2}
		texts = []string{"negative", "positive"}
	}
	for r := range l.codes {
		if !l.has(r) {
			outcomes.Codes[r] = -1
		}
	}
	return leak.NewLabel(l.name, outcomes, texts, numbers)
}

// suspect notes why a column may be a leak. The first reason stays.
func (c *column) suspect(format string, a ...any) {
	c.suspicion = cmp.Or(c.suspicion, fmt.Sprintf(format, a...))
}

var (
	// reactions name what a user does with an item that was shown.
	reactions = strings.Fields(`click clicked converted conversion purchase purchased bought ordered like liked favorited shared
		commented forward forwarded hate longview addtocart addedtocart`)
	// timeSpent matches the words of a name such as play_ms or watch_time.
	timeSpent = regexp.MustCompile(`^(play|watch|dwell)(time|duration|ratio|ms|secs?|seconds)+$`)
)

// namesOutcome reports whether the name and the values are those of a label, such as a like beside a click.
func (c *column) namesOutcome() bool {
	name := strings.Join(wordsOf(c.name), "")
	reaction := slices.Contains(reactions, strings.TrimPrefix(name, "is")) || name == "label"
	return reaction && (c.flag() || c.mostlyZero()) || timeSpent.MatchString(name) && c.numeric()
}

// findOutcomes finds the fields that are other outcomes of a record. Such a leak may be too weak for findLeaks. Those that say
// nothing about the label are left out, which loses nothing.
func (d *Draft) findOutcomes(s *sample) {
	for i, f := range d.fields {
		if f.left || f.given || f.of == nil || !f.of.namesOutcome() {
			continue
		}
		groups := s.categories(f)
		if groups.values > fewValues {
			groups = periods(s.numbers(f))
		}
		if s.dependsOn(groups) || len(s.rows) < enough || d.used() == 1 {
			f.of.suspect("is named like another outcome, which --label would predict too")
		} else {
			d.fields[i] = f.leave("it is named like another outcome, and the label does not depend on it")
		}
	}
}

// leakQuestion takes a suspicion and the answer for a leak. The other answer follows it.
const leakQuestion = "%s. If it gets its value only after a record is scored, it is a leak: %s. If it has that value by then"

// askOfLeaks asks about the suspected columns that the model would read.
func (d *Draft) askOfLeaks(columns []*column, types map[string]string) {
	ask := func(c *column, kind string) {
		if c.suspicion != "" && types[c.name] == "" {
			d.askAboutFeature(c.name, kind, leakQuestion, c.suspicion, typeFlag(c.name, typeDrop))
		}
	}
	for _, f := range d.fields {
		switch {
		case f.left || f.Unused || f.of == nil || f.ScoringValue != "":
		case f.Until != "":
			ask(f.of.between[0], typeTime)
		case f.of.isTime() || f.of.isTimeOfDay():
			ask(f.of, typeTime)
		case f.Separator != "":
			ask(f.of, typeList)
		default:
			ask(f.of, cmp.Or(f.Type, typeCategorical))
		}
	}
	for _, in := range d.data.Dense {
		if c := columnNamed(columns, in.Name); c != nil {
			ask(c, typeNumeric)
		}
	}
}
