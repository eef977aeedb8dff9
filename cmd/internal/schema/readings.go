package schema

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
)

// Before a column is left out or taken for ids, it is tried as a number, a time of day and a list. The reading that predicts
// held-out labels best stays.

// alone returns a model without fields, in which the readings of a column are compared. It is nil without a label.
func (s *sample) alone() *additive {
	if s.constant == nil && len(s.targets) > 0 {
		s.constant = newAdditive(s.targets, s.folds(nil))
	}
	return s.constant
}

// gains returns what a field's values gain as categories, and as the bins of a number.
func (s *sample) gains(f field) (exact, bins float64) {
	numbers := s.codedNumbers(f)
	edges := numbers.edges(job.DefaultBins)
	exact, _ = s.alone().gain(s.categories(f))
	few, _ := s.alone().gain(numbers.binned(edges, crossBins))
	many, _ := s.alone().gain(numbers.binned(edges, len(edges)))
	return exact, max(few, many)
}

// tryNumber returns a field of ids as a number if that predicts better. choose adds the ids again if single values matter too.
func (d *Draft) tryNumber(f field, s *sample) []field {
	c := f.of
	if f.left || f.Type == typeNumeric || c.different <= fewValues {
		return []field{f}
	}
	if _, trend := s.effects(c); !trend || c.numbersRecords() { // new records have other row numbers
		return []field{f}
	}
	if exact, bins := s.gains(f); bins <= exact+gainMin {
		return []field{f}
	}
	number := f.asNumber()
	if s.partial(c) { // the sample cannot show what all records say about a single id
		number.settled = true
		return []field{number, d.category(f)}
	}
	number.unsure = true
	return []field{number}
}

// clockTime matches a time of day.
var clockTime = regexp.MustCompile(`^([01]?\d|2[0-3]):[0-5]\d(:[0-5]\d(\.\d+)?)?(\pZ?[AaPp]\.?[Mm]\.?|Z|[-+]\d\d(:?\d\d)?)?$`)

// isTimeOfDay reports whether the values are times without a date.
func (c *column) isTimeOfDay() bool { return c.every(clockTime.MatchString) }

// tryTimeOfDay returns the fields of such times. They stay categories too if single times matter, as those of a timetable do.
func (d *Draft) tryTimeOfDay(f field, s *sample) []field {
	if f.of.different <= rateValues || s.alone() == nil {
		return []field{f.asCategory()}
	}
	all := d.timeFields(f, s)
	if exact, bins := s.gains(f); exact > bins+gainMin {
		all = append(slices.DeleteFunc(all, func(f field) bool { return f.left }), d.category(f))
	}
	return all
}

// certainSeparators are hardly ever part of a single value.
const certainSeparators = "|;^\t\n\x01\x02\x03\x1f"

func isCertain(separator string) bool { return strings.ContainsAny(separator, certainSeparators) }

// separator finds a usual one that cuts texts into values that recur more than the texts do. That needs no label.
func (c *column) separator() string {
	for s := range strings.SplitSeq(certainSeparators+", ", "") {
		items, split, with := map[string]bool{}, 0, 0
		for _, t := range c.distinct {
			if !strings.Contains(t, s) {
				continue
			}
			with++
			for v := range strings.SplitSeq(t, s) {
				items[strings.TrimSpace(v)] = true
				split++
			}
		}
		if 5*with >= c.different && with >= 5 && 2*len(items) < with && 3*len(items) < split {
			return s
		}
	}
	return ""
}

// punctuation matches what may stand between the values of a list.
var punctuation = regexp.MustCompile(`[^\pL\pM\pN]+`)

// separatorsMax bounds the separators that are tried for a column, and textsSplit the texts in which they are looked for.
const separatorsMax, textsSplit = 3, 2000

// separators returns the punctuation that cuts many texts into values that they share, the likeliest first.
func (c *column) separators() []string {
	first := c.distinct[:min(len(c.distinct), textsSplit)]
	found := map[string]int{}
	for _, t := range first[:min(len(first), enough)] {
		for _, run := range punctuation.FindAllString(t, wordsLooked) {
			if at := strings.IndexAny(run, certainSeparators+","); at >= 0 && strings.Trim(run, run[at:at+1]) != "" {
				run = run[at : at+1] // the values have punctuation too, as in #a|#b
			}
			found[cmp.Or(strings.Trim(run, " "), " ")]++
		}
	}
	likelier := func(a, b string) int {
		return cmp.Or(cmp.Compare(indicator(isCertain(b)), indicator(isCertain(a))), found[b]-found[a], strings.Compare(a, b))
	}
	var all []string
	for _, s := range slices.SortedFunc(maps.Keys(found), likelier) {
		if len(all) < separatorsMax && 20*found[s] >= min(len(first), enough) && shareValues(first, s) {
			all = append(all, s)
		}
	}
	return all
}

// shareValues reports whether different texts have values in common if they are split. A prefix of all, as in user_17, does not count.
func shareValues(texts []string, separator string) bool {
	counts := map[string]int{}
	for _, t := range texts {
		for _, v := range appendFirstValues(nil, t, separator) {
			counts[v]++
		}
	}
	shared := 0
	for _, n := range counts {
		if n > 1 && (n < len(texts)-1 || n > len(texts)) {
			shared += n
		}
	}
	return 4*shared >= len(texts)
}

// appendFirstValues appends those of a list to an empty slice, or the words of a text if there is no separator.
func appendFirstValues(values []string, text, separator string) []string {
	if separator == "" {
		return appendFirstWords(values, text)
	}
	for v := range strings.SplitSeq(text, separator) {
		if v = strings.TrimSpace(v); v != "" && len(values) < wordsLooked {
			values = append(values, v)
		}
	}
	return values
}

func (f field) asList(separator string) field {
	return field{Name: f.Name, Separator: separator, of: f.of, given: f.given, why: "several values in a record"}
}

const (
	// A list must gain listPrice times what another reading gains, as it takes part in no cross. A text cannot be exported, so
	// against one a list needs only textPrice.
	listPrice, textPrice = 1.1, 0.85
	// listLeak is the share of a label's variation that only a leak explains.
	listLeak = 0.7
)

// tryLists returns the field as a list, if there is a separator with which that predicts better.
func (f field) tryLists(s *sample) field {
	if isCertain(f.Separator) || f.of.different <= fewValues || len(s.targets) == 0 {
		return f
	}
	rivals := slices.DeleteFunc(f.of.separators(), func(separator string) bool {
		return separator == f.Separator || separator == " " && f.Type == typeText
	})
	if len(rivals) == 0 {
		return f
	}
	m, least := s.alone(), 0.0
	if f.Type == typeText {
		least = float64(textPrice*m.listStep(s.lists(f)).gain()) - gainMin
	} else if f.Separator != "" {
		least = listPrice * m.listStep(s.lists(f)).gain()
	}
	exact, _ := m.gain(s.categories(f)) // a separator that splits few texts gains as much
	least = max(least, listPrice*exact) + gainMin
	for _, separator := range rivals {
		list := f.asList(separator)
		if step := m.listStep(s.lists(list)); step.gain() > least {
			f, least = list, listPrice*step.gain()
			if m.explained(step) > listLeak {
				f.of.suspect("has values between %q that predict the label almost perfectly", separator)
			}
		}
	}
	return f
}

// givenList makes the field of a column that the user has called a list. The separator may be empty.
func (f field) givenList(separator string, s *sample) (field, error) {
	if separator == "" {
		separator = f.asList(f.of.separator()).tryLists(s).Separator
	}
	if found := f.of.separators(); separator == "" && len(found) > 0 {
		separator = found[0]
	}
	if separator == "" {
		return f, fmt.Errorf("--type: column %q has no separator that fathom can find: name it, as in --type %s", f.Name, text.Shell(f.Name+"=list:|"))
	}
	return f.asList(separator), nil
}
