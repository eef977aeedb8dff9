package draft

import (
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset"
)

// sampleRecords is the most training records that are looked at.
const sampleRecords = 200_000

// sample is the records looked at that training will see, in the order of the files. It has none of those that are
// held out by time. A random holdout is drawn only later, so it overlaps with that.
type sample struct {
	rows    []int // in the columns
	labels  []bool
	records int64 // about how many the training files have
	byTime  bool  // the validation records are newer than these
}

// texts returns the values of a field that reads a column; "" is missing.
func (s *sample) texts(f field) []string {
	all := make([]string, len(s.rows))
	for i, r := range s.rows {
		all[i] = f.text(f.of.texts[r])
	}
	return all
}

// numbers returns the values of a numeric field; NaN is missing.
func (s *sample) numbers(f field) []float64 {
	all := make([]float64, len(s.rows))
	for i, r := range s.rows {
		t := f.of.texts[r]
		if all[i] = number(t); !f.of.numeric() {
			if at, ok := dataset.ParseTime(t, "", ""); ok {
				all[i] = float64(at.Unix())
			}
		}
	}
	return all
}

// folds deals out the records for cross-validation. With byTime the folds are periods, so that it gains nothing to memorize
// a day. Otherwise a record that was logged twice stays in one fold, unless equal records are so common that they are natural.
func (s *sample) folds(fields []field) []uint8 {
	n := len(s.rows)
	whole := coded{codes: make([]int32, n), values: 1}
	for _, f := range fields {
		if !f.left && !s.byTime && whole.values < n {
			whole = whole.with(categories(s.texts(f)))
		}
	}
	all := make([]uint8, n)
	for i := range all {
		switch {
		case s.byTime:
			all[i] = uint8(i * folds / n)
		case 10*whole.values > 9*n:
			all[i] = uint8(whole.codes[i] % folds)
		default:
			all[i] = uint8(i % folds)
		}
	}
	return all
}

// dependsOn reports whether the rate of positives differs between a few groups, more than chance has it once in about a thousand times.
func (s *sample) dependsOn(groups []string) bool {
	var all level
	of := map[string]level{}
	for i, g := range groups {
		l := of[g]
		if l.n, all.n = l.n+1, all.n+1; s.labels[i] {
			l.positives, all.positives = l.positives+1, all.positives+1
		}
		of[g] = l
	}
	p, chiSquare, free := float64(all.positives)/float64(all.n), 0.0, float64(len(of)-1)
	for _, g := range slices.Sorted(maps.Keys(of)) {
		expected := float64(p * float64(of[g].n))
		off := float64(of[g].positives) - expected
		chiSquare += off * off / (expected * (1 - p))
	}
	return chiSquare > free+float64(3*math.Sqrt(2*free))+6
}

// unknownMax is the share of unknown values in validation from which on a field is of no use.
const unknownMax = 0.9

// unknown returns the share of a field's values in validation that training lacks, or less. later are those values,
// and nil if they are held out at random.
//
// A value that training has is in a sample of one record in n with a chance of 1/n or more. So at most n times as
// many are known as the sample knows.
func (s *sample) unknown(f field, later []string) float64 {
	texts := s.texts(f)
	counts := map[string]int{}
	for _, t := range texts {
		counts[t]++
	}
	times, least := max(1, float64(s.records)/float64(len(f.of.texts))), 1
	if later == nil {
		later, least = texts, 2 // each record in turn stands for one that is held out
	} else if times > 1 && inRuns(texts) {
		return 0 // sorted files have all records of a value in one place, which the sample may have passed over
	}
	if len(later) < enough/10 || len(texts) < enough {
		return 0
	}
	known := len(slices.DeleteFunc(slices.Clone(later), func(t string) bool { return counts[t] < least }))
	return max(0, 1-times*float64(known)/float64(len(later)))
}

// outside reports whether nearly all of some later numbers are above those of training, as ids are that are dealt out in turn.
func (s *sample) outside(f field, later []string) bool {
	largest := math.Inf(-1)
	for _, v := range s.numbers(f) {
		if v > largest {
			largest = v
		}
	}
	above := slices.DeleteFunc(slices.Clone(later), func(t string) bool { return !(number(t) > largest) })
	return float64(len(above)) > unknownMax*float64(len(later))
}

// inRuns reports whether most values are the same as the one before.
func inRuns(texts []string) bool { return 2*len(slices.Compact(slices.Clone(texts))) < len(texts) }
