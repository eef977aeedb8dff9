package dataset

import (
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// The format of the servers' rows follows from how many values reach min_count. Those are a few in a hundred of a long tail, so
// the sample of FieldValues.Rare has too few of them, and it lacks the records of a final stage. This one is larger and has all splits.

// It has one value in 1<<countedLevel, which counts a million rows to about one per cent, and at most countedMax of a field.
const countedLevel, countedMax = 7, 1 << 15

// splitCounts has the occurrences of a sample of values in each split. Neither the order of the records nor their division matters.
type splitCounts [len(schema.SplitNames)]keyCounts

func newSplitCounts() (all splitCounts) {
	for split := range all {
		all[split] = keyCounts{limit: countedMax, level: countedLevel, times: map[shard.Key]int64{}}
	}
	return all
}

// occurrences has the values by their job.CountClass, in the training split together with each set of the other splits. Bit 0 of
// the index stands for valid, and bit 1 for test.
type occurrences [1 << (len(schema.SplitNames) - 1)][job.CountClasses]int64

func (c *splitCounts) occurrences() (all occurrences) {
	for others := range all {
		sum := keyCounts{limit: len(c) * countedMax, times: map[shard.Key]int64{}}
		for split := range c {
			if split == 0 || others&splitBit(split) != 0 {
				sum.merge(c[split].facts())
			}
		}
		copy(all[others][:], sum.classes())
	}
	return all
}

func splitBit(split int) int { return 1 << (split - 1) }

// occurrences returns the occurrences of the fields that are no numbers, by their names.
func (v *vocabulary) occurrences() map[string]occurrences {
	counted, _ := parallel.Map(len(v.fields), source.Decoders(), func(i int) (occurrences, error) { // never fails
		return v.fields[i].words.counted.occurrences(), nil
	})
	all := map[string]occurrences{}
	for i := range v.fields {
		if f := &v.fields[i]; !f.Numeric {
			all[f.Name] = counted[i]
		}
	}
	return all
}

// Occurrences returns job.Facts.Occurrences for a job with these data.
func (s *Set) Occurrences(j *job.Job) map[string][]int64 {
	others := 0
	for _, name := range j.FinalSplits() {
		if name == job.SplitNewest {
			name = "test"
		}
		others |= splitBit(slices.Index(schema.SplitNames[:], name))
	}
	var counted map[string]occurrences
	if s.told != nil {
		counted = s.told.Occurrences
	} else {
		counted = s.vocabulary.occurrences()
	}
	all := map[string][]int64{}
	for field, of := range counted {
		all[field] = of[others][:]
	}
	for i := 0; s.derived != nil && i < len(s.derived.Fields); i++ {
		f := &s.derived.Fields[i]
		if slices.ContainsFunc(f.Members, func(m derive.Member) bool { return m.Bins() > 0 }) {
			delete(all, f.Name) // the bins of a cross are not known while its values are counted
		}
	}
	return all
}
