package dataset

import (
	"maps"
	"math/bits"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// sampledKeysMax bounds the keys that the vocabulary of a piece has of one split, in all fields together: they are sent.
const sampledKeysMax = 1 << 18

// newSampledVocabulary returns a vocabulary for a shared pass. Nobody there has all of the training split when the others
// are read, so it keeps samples of their values, too, and compareSamples ends it.
// It summarizes fields that are fitted already, too: the index also serves jobs in which they are not.
func newSampledVocabulary(s *Set) *vocabulary {
	v := newVocabulary(s.schema, s.vocabulary.crosses, job.Data{Fields: s.fields}.WithoutFits().Fields)
	limit := min(sampledMax, 1<<(bits.Len(uint(sampledKeysMax/max(len(v.fields), 1)))-1))
	for i := range v.fields {
		f := &v.fields[i]
		f.words.known.limit, f.met = limit, map[string]*keyCounts{}
		for _, split := range schema.SplitNames[1:] {
			f.met[split] = &keyCounts{limit: limit, times: map[shard.Key]int64{}}
		}
	}
	return v
}

// keyCounts counts the occurrences of a sample of keys, which is chosen as that of a keySample is.
type keyCounts struct {
	limit, level int
	times        map[shard.Key]int64
	all          int64 // occurrences of any key
}

func (c *keyCounts) add(k shard.Key, times int64) {
	if covered(k, c.level) { // most keys are not, and cost no call
		c.count(k, times)
	}
}

func (c *keyCounts) addAll(values unitValues) {
	for i, k := range values.keys {
		if covered(k, c.level) {
			c.count(k, int64(values.times[i]))
		}
	}
}

func (c *keyCounts) count(k shard.Key, times int64) {
	for c.times[k] += times; len(c.times) > c.limit; {
		c.raise(c.level + 1)
	}
}

func (c *keyCounts) raise(level int) {
	if level > c.level {
		c.level = level
		maps.DeleteFunc(c.times, func(k shard.Key, _ int64) bool { return !covered(k, level) })
	}
}

// facts returns what the sample has.
func (c *keyCounts) facts() sampleFacts {
	to := sampleFacts{Level: c.level, All: c.all}
	for k, times := range c.times {
		to.Keys, to.Times = append(to.Keys, k), append(to.Times, times)
	}
	return to
}

// merge adds what another sample of the same limit has.
func (c *keyCounts) merge(from sampleFacts) {
	c.raise(from.Level)
	c.all += from.All
	for j, k := range from.Keys {
		c.add(k, from.Times[j])
	}
}

// valueFacts are what a piece has found of the values of a field.
type valueFacts struct {
	Largest          float32
	Records, Missing int64
	Several          bool
	Summary          *summary
	Samples          [len(schema.SplitNames)]sampleFacts
	Occurrences      sampleFacts
	Counted          [len(schema.SplitNames)]sampleFacts
}

// sampleFacts are a keySample or keyCounts.
type sampleFacts struct {
	Level int
	Keys  []shard.Key
	Times []int64
	All   int64
}

// facts returns what a sampled vocabulary has.
func (v *vocabulary) facts() []valueFacts {
	all := make([]valueFacts, len(v.fields))
	told := map[*words]bool{}
	for i := range all {
		f := &v.fields[i]
		all[i] = valueFacts{Largest: f.largest, Records: f.records, Missing: f.missing, Several: f.several, Summary: f.summary}
		if !told[f.words] {
			told[f.words] = true
			all[i].Samples[0] = sampleFacts{Level: f.words.known.level, Keys: f.words.known.keys()}
			all[i].Occurrences = f.words.occurrences.facts()
			for split := range f.words.counted {
				all[i].Counted[split] = f.words.counted[split].facts()
			}
		}
		for split, name := range schema.SplitNames[1:] {
			all[i].Samples[1+split] = f.met[name].facts()
		}
	}
	return all
}

// merge adds the facts of a piece to a sampled vocabulary. Neither their order nor how the data were divided matters.
func (v *vocabulary) merge(all []valueFacts) {
	for i, facts := range all {
		f := &v.fields[i]
		f.largest, f.several = max(f.largest, facts.Largest), f.several || facts.Several
		f.records, f.missing = f.records+facts.Records, f.missing+facts.Missing
		if f.summary != nil {
			f.summary.merge(facts.Summary)
		}
		f.words.known.raise(facts.Samples[0].Level)
		f.words.known.addAll(facts.Samples[0].Keys)
		f.words.occurrences.merge(facts.Occurrences)
		for split, counted := range facts.Counted {
			f.words.counted[split].merge(counted)
		}
		for split, name := range schema.SplitNames[1:] {
			f.met[name].merge(facts.Samples[1+split])
		}
	}
}

// compareSamples counts the values of the other splits that training does not have. Of a sample, only the unknown ones are
// scaled up: they are rare values, while the known ones are mostly a few frequent values that a sample misses.
func (v *vocabulary) compareSamples() {
	for i := range v.fields {
		f := &v.fields[i]
		for split, c := range f.met {
			c.raise(f.words.known.level)
			var of, lack int64
			for k, times := range c.times {
				if of += times; !f.words.known.has(k) {
					lack += times
				}
			}
			f.of[split], f.lack[split] = c.all, min(c.all, lack<<c.level)
			if lack > 0 && lack == of {
				f.lack[split] = c.all
			}
		}
	}
}
