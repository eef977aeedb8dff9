package schema

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
)

const (
	// often is how many records show that something is no accident.
	often = 20
	// The search for leaks uses up to probedMax records, and pairs of up to pairedMax columns.
	probedMax, pairedMax = 8000, 40
	// A leak leaves less than these shares of a label's variation unexplained. Honest columns explain much of a number. The
	// time of a later event shows only roughly against another column, such as the week that was booked.
	classLeak, numberLeak, timeLeak = 0.1, 0.01, 0.3
)

// findLeaks finds the columns that give a label away. It marks those that merely restate the label, to be left out. The
// others could be honest features that are very strong, so they get a suspicion, which askOfLeaks puts to the user.
func (d *Draft) findLeaks(columns []*column, types map[string]string) {
	for _, l := range d.labels {
		outcome := l.outcomes()
		p := newProbe(l, outcome)
		suspects := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
			kind := types[c.name]
			dropped := kind == typeDrop || kind == "" && c.isIndex()
			return d.isLabel(c) || d.hasRole(c) && kind == "" || dropped && !c.isTime() // a dropped time may still order the holdout
		})
		clues, marks, restating := make([]clue, len(suspects)), make([]int, len(suspects)), make([]bool, len(suspects))
		each(len(suspects), func(i int) {
			c := suspects[i]
			clues[i], marks[i] = p.clueOf(c), l.markedBy(c, outcome)
			restating[i] = l.restatedBy(c, outcome) || marks[i] >= 0 && !l.regression() && !l.multiclass()
		})
		var rest []clue
		for i, c := range suspects {
			kind, one, marked, restates := types[c.name], clues[i], marks[i], restating[i]
			switch c.restates = c.restates || restates; {
			case restates && kind == "":
			case kind == typeDrop:
				rest = append(rest, one)
			case restates || one.unexplained < p.limit:
				c.suspect("predicts %q almost perfectly", l.name)
			case marked >= 0:
				c.suspect("tells exactly when %q is %.40q", l.name, l.distinct[marked])
			case len(c.counts) > 1:
				rest = append(rest, one)
			}
		}
		for _, pair := range p.pairs(rest) {
			if pair.a.late = pair.a.time; types[pair.a.name] != typeDrop && types[pair.b.name] != typeDrop {
				pair.a.suspect("and %q together explain %.0f%% of %q, far more than each alone", pair.b.name, math.Floor(100*(1-pair.unexplained)), l.name)
			}
		}
	}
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

// askOfLeaks asks about the suspected columns that the model would read.
func (d *Draft) askOfLeaks(columns []*column, types map[string]string) {
	ask := func(c *column, kind string) {
		if c.suspicion != "" && types[c.name] == "" {
			const leak = "%s. If it is known only after the outcome, it is a leak: %s. If it is known when a record is scored"
			d.askAboutFeature(c.name, kind, leak, c.suspicion, typeFlag(c.name, typeDrop))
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

// outcomes codes what a task tells apart. A record without a label has -1.
func (l *label) outcomes() coded {
	all, positive := coded{slices.Clone(l.codes), len(l.distinct)}, l.test()
	if !l.regression() && !l.multiclass() {
		all = coded{mapped(l.column, nil, func(t string) int32 { return int32(indicator(positive(t))) }), 2}
	}
	for r, t := range l.texts {
		if t == "" {
			all.codes[r] = -1
		}
	}
	return all
}

// exact reports whether a rule is wrong in hardly any records, even compared with the rarer of the two sides that it tells apart.
func (l *label) exact(wrong, side int) bool {
	rarer := min(side, l.present-side)
	return rarer >= often && 1000*wrong < l.present && often*wrong < rarer
}

// restatedBy reports whether a column has frequent categories, with one label each. Of classes it must have no more than the label.
func (l *label) restatedBy(c *column, outcome coded) bool {
	values := len(c.distinct)
	if l.regression() || l.present < often*len(c.counts) || l.multiclass() && values > len(l.distinct) ||
		!l.multiclass() && c.numeric() && values > fewValues && c.hint() != idHint {
		return false
	}
	counts, sizes := make([]int, values*outcome.values), make([]int, outcome.values)
	for r, y := range outcome.codes {
		if y >= 0 {
			counts[int(c.codes[r])*outcome.values+int(y)]++
			sizes[y]++
		}
	}
	wrong := l.present
	for of := range slices.Chunk(counts, outcome.values) {
		wrong -= slices.Max(of)
	}
	return l.exact(wrong, slices.Max(sizes)) && values < l.present-slices.Max(sizes)
}

// markedBy returns an outcome that records have exactly when a column is blank, or exactly when it is not; otherwise -1.
// Blank is a missing value or the most frequent one, such as an amount of 0.
func (l *label) markedBy(c *column, outcome coded) int {
	sizes := c.sizes()
	for _, blank := range []int{slices.Index(c.distinct, ""), slices.Index(sizes, slices.Max(sizes))} {
		if blank < 0 || sizes[blank] < often {
			continue
		}
		counts, blanks := make([]struct{ all, blank int }, outcome.values), 0
		for r, y := range outcome.codes {
			if y < 0 {
				continue
			}
			if counts[y].all++; int(c.codes[r]) == blank {
				counts[y].blank++
				blanks++
			}
		}
		for y, n := range counts {
			if wrong := n.all + blanks - 2*n.blank; l.exact(min(wrong, l.present-wrong), n.all) {
				return y
			}
		}
	}
	return -1
}
