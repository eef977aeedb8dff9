package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// label is the column to predict and what counts as positive.
type label struct {
	*column
	positive string // job.Data.PositiveLabel
	guessed  bool   // other values could be meant as well
	filled   bool   // its missing values are negatives, and have been replaced
	why      string
	share    float64 // of the positive records
	task     job.Task
	grades   bool // of relevance within a group
}

var (
	// labelNames say that a column is the label, the surest first.
	labelNames = []string{"label", "target", "y"}
	// outcomes are what is usually predicted.
	outcomes = strings.Fields(`click clicked isclick converted conversion purchased purchase bought ordered installed subscribed churn churned
		exited attrition fraud isfraud fraudulent spam survived readmitted defaulted attributed liked`)
	// maybeOutcomes are names of labels, and as often of other columns.
	maybeOutcomes = strings.Fields(`class response outcome result status default like positive diagnosis action`)
	ratings       = []string{"rating", "stars"}
	// attributes have two values and are hardly ever predicted.
	attributes = strings.Fields(`sex gender male female married weekend isweekend holiday mobile member premium`)
)

// classesMax is the most values of a column that is proposed as the label.
const classesMax = 10

// findLabel takes the column that was named, or else the one that can be told from all others. With groups, it may have grades.
func findLabel(columns []*column, name, positive, kind string, grouped bool) (*label, error) {
	take := func(c *column, why string) (*label, error) {
		if grouped && positive == "" && kind == "" && c.graded() {
			return c.asGrades(why), nil
		}
		return newLabel(c, why, positive, kind)
	}
	if name != "" {
		if c := columnNamed(columns, name); c != nil {
			return take(c, "by --label")
		}
		return nil, fmt.Errorf("there is no column %q for the label; the columns are %s", name, names(columns))
	}
	c, why, candidates := guessLabel(columns)
	if c != nil {
		return take(c, why)
	}
	if len(candidates) == 0 {
		return nil, noLabel{fmt.Errorf("no column looks like a label with two values: name it with --label; the columns are %s", names(columns))}
	}
	var listed []string
	for _, c := range candidates {
		listed = append(listed, fmt.Sprintf("%q (%s)", c.name, c.examples()))
	}
	if len(listed) == 1 {
		return nil, noLabel{fmt.Errorf("the label could be %s, but nothing says so: name it with --label; the columns are %s", listed[0], names(columns))}
	}
	return nil, noLabel{fmt.Errorf("several columns could be the label: name one with --label: %s", some(listed, 12))}
}

// noLabel is the error of data in which no column stands out as the label.
type noLabel struct{ error }

// byName is how guessLabel has found a column whose name says that it is the label.
const byName = "by its name"

// guessLabel returns the label and how it was found, or else the candidates, the likeliest first.
func guessLabel(columns []*column) (found *column, why string, candidates []*column) {
	having := func(test func(*column) bool) []*column {
		return slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
			return c.different < 2 && !(c.onlyPositives() && c.called(slices.Concat(labelNames, outcomes))) ||
				strings.HasPrefix(c.name, request.AnsweredPrefix) || !test(c)
		})
	}
	for _, name := range labelNames {
		if all := having(func(c *column) bool {
			return strings.EqualFold(c.name, name) && (name == labelNames[0] || c.different <= classesMax || c.numeric() && c == columns[len(columns)-1] && name != "y")
		}); len(all) == 1 {
			return all[0], byName, nil
		}
	}
	if len(columns) == 0 {
		return nil, "", nil
	}
	last := columns[len(columns)-1]
	atEnd := func(c *column) bool { return c == columns[0] || c == last }
	few := func(c *column) bool { return c.different <= classesMax }
	two := func(c *column) bool { return c.different == 2 }

	named := having(func(c *column) bool {
		return c.called(outcomes) && (few(c) || c.mostlyZero()) || two(c) && c.called(maybeOutcomes) && atEnd(c) ||
			two(c) && c.named(labelNames[:2]...) || two(c) && c == last && c.named(outcomes...)
	})
	if len(named) == 1 {
		return named[0], byName, nil
	}
	flags := having(func(c *column) bool { return c.flag() && !c.named(attributes...) })
	rated := having(func(c *column) bool { return c.called(ratings) && c.numeric() && c.different <= gradesMax })
	suggestive := having(func(c *column) bool { return c.different <= 5 && c.named(slices.Concat(outcomes, maybeOutcomes)...) })
	// Tables usually end in their label, if they do not begin with it.
	ending := having(func(c *column) bool {
		return c == last && !c.named(attributes...) && (two(c) || c.different <= 5 && !c.numeric())
	})
	switch {
	case len(named) > 0:
	case len(rated) == 1 && len(flags) == 0 && !slices.ContainsFunc(slices.Concat(suggestive, ending), two):
		return rated[0], byName, nil
	case len(flags) == 1 && (flags[0] == last || len(rated) == 0 && !slices.ContainsFunc(suggestive, func(c *column) bool { return c != flags[0] }) &&
		(len(ending) == 0 || flags[0] == columns[0] && !two(last))):
		return flags[0], "as the only column with the values of a label", nil
	}
	for _, c := range slices.Concat(named, ending, having(func(c *column) bool { return two(c) && atEnd(c) }), rated, suggestive, flags, having(two)) {
		if !slices.Contains(candidates, c) {
			candidates = append(candidates, c)
		}
	}
	return nil, "", candidates
}

// called reports whether the name is one of some words, or a question for it such as is_fraud.
func (c *column) called(names []string) bool {
	words := wordsOf(c.name)
	if len(words) == 2 && slices.Contains([]string{"is", "has", "was", "did"}, words[0]) {
		words = words[1:]
	}
	return len(words) == 1 && slices.Contains(names, words[0])
}

// binary reports whether a column has the values of a label that needs no setting.
func (c *column) binary() bool {
	return c.pairOf("0 1", "0.0 1.0", "-1 1", "+1 -1", "-1.0 1.0", "false true")
}

// flag reports whether the values are yes and no, however they are written.
func (c *column) flag() bool { return c.binary() || c.pairOf("n y", "no yes", "f t") }

// pairOf reports whether a column has two values, and these are one of the pairs.
func (c *column) pairOf(pairs ...string) bool {
	if c.different != 2 {
		return false
	}
	v := strings.Fields(strings.ToLower(strings.Join(c.values(), " ")))
	slices.Sort(v)
	return slices.Contains(pairs, strings.Join(v, " "))
}

// mostlyZero reports whether a column counts something that seldom happens.
func (c *column) mostlyZero() bool {
	return c.numeric() && c.min == 0 && 2*c.noughts > c.present
}

// examples lists the most frequent values.
func (c *column) examples() string {
	values := c.values()
	for i, v := range values[:min(len(values), 5)] {
		values[i] = fmt.Sprintf("%.24q", v)
	}
	return some(values, 5)
}

// newLabel finds out what is positive, unless the user has said it.
func newLabel(c *column, why, positive, kind string) (_ *label, err error) {
	l := &label{column: c, why: why, positive: positive}
	if kind == "" {
		l.takeMissingForNegatives()
	}
	if l.positive == "" && kind != typeNumeric {
		c.spellClasses(kind)
	}
	values := c.values()
	switch l.task.Type, err = c.typeOf(kind, l.positive); {
	case len(values) < 2:
		return nil, fmt.Errorf("column %q cannot be the label: in the records looked at it is always %s", c.name, append(values, "missing")[0])
	case err != nil:
		return nil, err
	case l.task.Type != model.Binary:
		return l.asTask(), nil
	case l.positive != "", c.binary():
	case c.numeric():
		l.positive, l.guessed = c.bound(), len(values) > 2 || c.min != 0
	case c.positiveOfTwo() != "":
		l.positive = c.positiveOfTwo()
	default:
		l.positive, l.guessed = values[1], true
	}
	if dataset.Condition(l.positive) != nil && c.occurrences(l.positive) > 0 {
		l.positive = "= " + l.positive
	}
	n, isPositive := 0, l.test()
	for t, count := range c.counts {
		if isPositive(t) {
			n += count
		}
	}
	if l.share = float64(n) / float64(c.present); n == 0 || n == c.present {
		return nil, fmt.Errorf("--positive-label %q fits %d of the %d labels looked at; column %q has the values %s", l.positive, n, c.present, c.name, c.examples())
	}
	return l, nil
}

// test returns what tells whether a text is a positive label.
func (l *label) test() func(string) bool {
	text := l.positive
	if literal, ok := strings.CutPrefix(text, "="); ok && dataset.Condition(literal) != nil {
		text = strings.TrimSpace(literal)
	} else if holds := dataset.Condition(text); holds != nil {
		return func(t string) bool { return holds(number(t)) }
	}
	if text == "" {
		return func(t string) bool { return number(t) == 1 || strings.EqualFold(t, "true") }
	}
	return func(t string) bool { return t == text || t == text+".0" && l.numeric() }
}

// bound is from which number on a label is positive: above 0 for counts and signs, else what comes
// nearest to half of the records.
func (c *column) bound() string {
	if c.mostlyZero() || c.min < 0 && c.max > 0 {
		return "> 0"
	}
	values := c.values()
	slices.SortFunc(values, c.order)
	above, best, from := c.present, c.present, ""
	for i, v := range values[1:] {
		above -= c.occurrences(values[i])
		if off := max(2*above-c.present, c.present-2*above); off < best {
			best, from = off, v
		}
	}
	return ">= " + from
}

func names(columns []*column) string {
	var all []string
	for _, c := range columns {
		all = append(all, fmt.Sprintf("%q", c.name))
	}
	return some(all, 20)
}

// some joins the first texts, and counts the others.
func some(all []string, most int) string {
	if len(all) > most {
		all = append(all[:most:most], fmt.Sprintf("and %d more", len(all)-most))
	}
	return strings.Join(all, ", ")
}

// checkLabel remarks on the records that lack a label, and on values that would spoil the task. With typed, the user has
// vouched for the values by --type.
func (d *Draft) checkLabel(l *label, typed bool) {
	if lack := len(l.codes) - l.present; lack > 0 {
		what := ""
		if mark := cmp.Or(l.marks...); mark != "" {
			if what = fmt.Sprintf(", as %.24q counts as missing", mark); !l.numeric() {
				what += fmt.Sprintf(" (--type %s=categorical makes it a class)", quote(l.name))
			}
		}
		found := fmt.Sprintf("%d of the %d records looked at have no label in %s%s", lack, len(l.codes), quote(l.name), what)
		if d.hasTasks() {
			d.tell("%s; its task skips them", found)
		} else {
			d.warn("%s; remove them, set max_bad_records, or list the column in missing_is_negative", found)
		}
	}
	if typed {
		return
	}
	d.askOfPositives(l)
	if d.checkClasses(l); l.regression() {
		d.checkAmounts(l)
	}
}

// checkLater looks for labels in validation that the task does not expect. later may be nil, and positive is --positive-label.
func (d *Draft) checkLater(l *label, later *column, positive string) {
	switch {
	case later == nil:
	case l.regression() && later.min < 0:
		l.task.Loss = "" // only the squared loss takes negative labels
	case l.task.Type == model.Binary && l.different == 2 && !l.numeric() && l.positive != "" && (l != d.label || positive == ""):
		if t := later.failing(func(t string) bool { return l.occurrences(t) > 0 }); t != "" {
			const third = "has the value %.40q only in validation. If it is a negative: --positive-label %s. If it is a class: %s"
			d.askAbout(l.name, third, t, text.Shell(l.positive), typeFlag(l.name, typeCategorical))
		}
	}
}
