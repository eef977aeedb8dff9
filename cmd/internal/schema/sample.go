package schema

import (
	"math"
	"slices"
)

// sampleRecords is the most training records that are looked at.
const sampleRecords = 200_000

// sample is the records looked at that training will see, in the order of the files. It has none of those that are
// held out by time. A random holdout is drawn only later, so it overlaps with that.
type sample struct {
	rows    []int // in the columns
	targets []*target
	columns []*column // that may become fields
	group   *column   // whose values the holdout keeps whole, or nil
	records int64     // about how many the training files have
	clock   *column   // by which the validation records are newer than these, or nil
	now     *column   // until which the ages of other times are counted, or nil
	// valid has the columns of the validation records by name. It is empty if those are held out at random.
	valid map[string]*column
	// constant is the result of the method alone.
	constant *additive
	// These keep the results of the methods valuesOf, categories, codedNumbers, column.levels and effects.
	columnValues memo[*column, sampled]
	coded        memo[reading, coded]
	amounts      memo[*column, codedNumbers]
	levels       memo[*column, levels]
	effectOf     memo[*column, effects]
}

func (s *sample) clockName() string {
	if s.clock == nil {
		return ""
	}
	return s.clock.name
}

// partial reports whether the files have far more records than a column.
func (s *sample) partial(c *column) bool { return s.records > 2*int64(len(c.codes)) }

// reading is what the categories of a field depend on.
type reading struct {
	of               *column
	part, timeFormat string
}

// sampled is a column in the records of a sample. Its values are coded in the order in which they first occur.
type sampled struct {
	coded
	// inColumn has the column's code of each value.
	inColumn []int
}

// valuesOf returns a column in the records of the sample. The caller must not change the result.
func (s *sample) valuesOf(c *column) sampled {
	return s.columnValues.get(c, func() sampled {
		values := sampled{coded: c.at(s.rows)}
		values.inColumn = make([]int, values.values)
		for i, code := range values.codes {
			values.inColumn[code] = int(c.codes[s.rows[i]])
		}
		return values
	})
}

// categories codes the values of a field that reads a column, in the order in which they first occur. The caller must
// not change the result.
func (s *sample) categories(f field) coded {
	c := f.of
	return s.coded.get(reading{c, f.Part, f.TimeFormat}, func() coded {
		own := s.valuesOf(c)
		merges := func(t string) bool {
			read := f.text(t)
			return read != t && (f.Part != "" || read == "" || c.occurrences(read) > 0)
		}
		if !slices.ContainsFunc(c.distinct, merges) {
			return own.coded
		}
		return own.through(codedBy(own.values, func(i int) string { return f.text(c.distinct[own.inColumn[i]]) }))
	})
}

// categoriesOf returns the categories of those fields that pass a test, and nothing for the others.
func (s *sample) categoriesOf(fields []field, test func(field) bool) []coded {
	all := make([]coded, len(fields))
	each(len(fields), func(i int) {
		if test(fields[i]) {
			all[i] = s.categories(fields[i])
		}
	})
	return all
}

// numbers returns the values of a numeric field; NaN is missing.
func (s *sample) numbers(f field) []float64 { return mapped(f.of, s.rows, f.of.amount) }

// naturalRepeats is how often a record must occur on average to show that there are simply few combinations.
const naturalRepeats = 20

// folds deals out the records for cross-validation. With a clock the folds are periods, each of which is predicted from
// the earlier ones.
func (s *sample) folds(fields []field) []uint8 {
	if s.clock != nil {
		return s.clock.periodsOf(s.rows)
	}
	return s.timelessFolds(fields)
}

// timelessFolds is folds without a clock. Groups stay in one fold, and so do equal records unless there are few different ones.
func (s *sample) timelessFolds(fields []field) []uint8 {
	n := len(s.rows)
	fold := func(i int) int { return i % folds }
	if s.group != nil {
		fold = func(i int) int { return int(s.group.codes[s.rows[i]] % folds) }
	} else {
		parts := s.categoriesOf(fields, func(f field) bool { return !f.left })
		parts = slices.DeleteFunc(parts, func(part coded) bool { return part.codes == nil })
		if whole := combined(n, parts); n <= naturalRepeats*whole.values {
			fold = func(i int) int { return int(whole.codes[i] % folds) }
		}
	}
	all := make([]uint8, n)
	for i := range all {
		all[i] = uint8(fold(i))
	}
	return all
}

// unknownMax is the share of unknown values in validation from which on a field is of no use.
const unknownMax = 0.9

// unknown returns the share of a field's values in validation that training lacks, or less. later are those values,
// and nil if they are held out at random.
//
// A value that training has is in a sample of one record in n with a chance of 1/n or more. So at most n times as
// many are known as the sample knows.
func (s *sample) unknown(f field, later []string) float64 {
	values := s.categories(f)
	times := max(1, float64(s.records)/float64(len(f.of.codes)))
	switch {
	case len(s.rows) < enough:
		return 0
	case later == nil: // each record in turn stands for one that is held out
		once := count(values.sizes(), func(n int) bool { return n <= 1 })
		return max(0, 1-times*float64(len(s.rows)-once)/float64(len(s.rows)))
	case len(later) < enough/10:
		return 0
	case times > 1 && inRuns(values.codes):
		return 0 // sorted files have all records of a value in one place, which the sample may have passed over
	}
	if s.mostlyKnown(f, later, times) {
		return 0
	}
	counts := map[string]int{}
	for _, t := range later {
		counts[t]++
	}
	known, next := 0, int32(0)
	for i, code := range values.codes {
		if code == next { // the first record with this value
			known += counts[f.text(f.of.textOf(s.rows[i]))]
			next++
			if times*float64(known) >= float64(len(later)) {
				break
			}
		}
	}
	return max(0, 1-times*float64(known)/float64(len(later)))
}

// mostlyKnown reports whether the first records of the sample already show that unknown is 0.
func (s *sample) mostlyKnown(f field, later []string, times float64) bool {
	first := map[string]bool{}
	for _, r := range s.rows[:min(len(s.rows), 1024)] {
		first[f.text(f.of.textOf(r))] = true
	}
	known := 0
	for _, t := range later {
		if first[t] {
			known++
		}
		if times*float64(known) >= float64(len(later)) {
			return true
		}
	}
	return false
}

// outside reports whether nearly all of some later numbers are above those of training, as ids are that are dealt out in turn.
func (s *sample) outside(f field, later []string) bool {
	largest := math.Inf(-1)
	for _, v := range s.numbers(f) {
		if v > largest {
			largest = v
		}
	}
	above := count(later, func(t string) bool { return number(t) > largest })
	return float64(above) > unknownMax*float64(len(later))
}

// inRuns reports whether most values are the same as the one before.
func inRuns(codes []int32) bool { return 2*len(slices.Compact(slices.Clone(codes))) < len(codes) }
