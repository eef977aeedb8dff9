package dataset

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// A model keeps samples of the identities of its training records in job.Data.Learned. A sample has all identities whose lowest
// bits are 0. So among other records with such an identity, it tells which the model has learned, however they are ordered or mixed.

// A sample has at most learnedMax records. Those of a small model share fewLearnedMax, so that updates do not make it grow.
const learnedMax, fewLearnedMax = 384, 192

// recordSample is a sample of the different records of a split.
type recordSample struct {
	// Level is how many of the lowest bits of their identities are 0.
	Level int
	// Outcomes has the label of each, as in encode.Sighting, by the lowest identityBits of its identity.
	Outcomes map[shard.Key]uint8
	// Twins is the share of the records that equal another one by nature, in 255ths. So often a fresh record matches by chance.
	Twins uint8
	// Of and Reach are as in job.Sample.
	Of    string
	Reach job.Reach
}

// A stored record takes recordBytes, of which two bits are for its outcome.
const recordBytes, identityBits = 6, 46

// sampleOf returns that of a split. Records that occur with different labels are no copies, and are left out.
func (s *Set) sampleOf(name string) recordSample {
	split := slices.Index(schema.SplitNames[:], name)
	if s.told != nil {
		return unionOf(samplesIn(s.told.Samples[split : split+1]))
	}
	found := &s.found.Survey
	all := found.repeats(func(seen sightings) outcomes { return seen[split] })
	r := recordSample{Level: found.Level, Outcomes: map[shard.Key]uint8{}}
	if copies := all.chance >= 5 && all.differing < all.chance/8; !copies {
		r.Twins = uint8(math.Ceil(255 * all.twins / max(1, all.sampled)))
	}
	for k, seen := range found.Of {
		records := int64(seen[split].count())
		if outcome := slices.Index(seen[split][:], records); records > 0 && outcome >= 0 {
			r.Outcomes[k&(1<<identityBits-1)] = uint8(outcome)
		}
	}
	return r
}

// within returns a sample of at most so many records.
func (r recordSample) within(records int) recordSample {
	for r.Outcomes = maps.Clone(r.Outcomes); ; r.Level++ {
		maps.DeleteFunc(r.Outcomes, func(k shard.Key, _ uint8) bool { return !covered(k, r.Level) })
		if len(r.Outcomes) <= records {
			return r
		}
	}
}

// unionOf returns a sample of the records of several.
func unionOf(samples []recordSample) recordSample {
	all := recordSample{Outcomes: map[shard.Key]uint8{}}
	for _, r := range samples {
		all.Level = max(all.Level, r.Level)
		all.Twins = max(all.Twins, r.Twins)
		all.Reach = all.Reach.Later(r.Reach)
		maps.Copy(all.Outcomes, r.Outcomes)
	}
	return all.within(learnedMax)
}

// text returns the sample as an entry of job.Data.Learned.
func (r recordSample) text(kind string) string {
	b := []byte{byte(r.Level), r.Twins}
	for _, k := range slices.Sorted(maps.Keys(r.Outcomes)) {
		b = binary.LittleEndian.AppendUint64(b, uint64(k)|uint64(r.Outcomes[k])<<identityBits)[:len(b)+recordBytes]
	}
	return job.Sample{Of: kind, Reach: r.Reach, Records: b}.String()
}

// samplesIn returns those among the entries of job.Data.Learned.
func samplesIn(learned []string) (all []recordSample) {
	for _, s := range job.Samples(learned) {
		b := s.Records
		if len(b)%recordBytes != 2 || b[0] > identityBits {
			continue // a user has edited it
		}
		r := recordSample{Level: int(b[0]), Twins: b[1], Of: s.Of, Reach: s.Reach, Outcomes: map[shard.Key]uint8{}}
		for stored := range slices.Chunk(b[2:], recordBytes) {
			word := binary.LittleEndian.Uint64(append(stored, 0, 0))
			r.Outcomes[shard.Key(word&(1<<identityBits-1))] = uint8(word >> identityBits)
		}
		all = append(all, r)
	}
	return all
}

// LearnedBy returns the samples for job.Data.Learned: one of all that earlier models have learned, one of the training split,
// and one of the final stage. The last two get the given reaches.
func (s *Set) LearnedBy(j *job.Job, ofTraining, ofFinal job.Reach) (entries []string) {
	var final []recordSample
	for _, split := range j.FinalSplits() {
		final = append(final, s.sampleOf(split))
	}
	add := func(kind string, reach job.Reach, samples ...recordSample) {
		if all := unionOf(samples); len(all.Outcomes) > 0 {
			all.Reach = reach
			entries = append(entries, all.text(kind))
		}
	}
	add("earlier", j.LearnedReach(), samplesIn(j.Spec.Data.Learned)...)
	add("train", ofTraining, s.sampleOf("train"))
	add("final", ofFinal, final...)
	return entries
}

// FewLearned returns what a small model keeps of job.Data.Learned.
func FewLearned(learned []string) (entries []string) {
	samples := samplesIn(learned)
	for _, r := range samples {
		entries = append(entries, r.within(fewLearnedMax/len(samples)).text(r.Of))
	}
	return entries
}

// LearnedShare estimates the share of a split's records that are among those of job.Data.Learned. It is 0 if chance explains them.
func (s *Set) LearnedShare(split string, learned []string) (share float64) {
	own := s.sampleOf(split)
	for _, r := range samplesIn(learned) {
		share += own.shareIn(r)
	}
	return min(1, share)
}

// AllLearned reports whether the samples show no training record that is new to the earlier models.
func (s *Set) AllLearned(learned []string) bool {
	return s.sampleOf("train").shareIn(unionOf(samplesIn(learned))) == 1
}

// shareIn is LearnedShare for two samples.
func (r recordSample) shareIn(learned recordSample) float64 {
	var looked, equal, differing float64
	for k, outcome := range r.Outcomes {
		if !covered(k, learned.Level) {
			continue
		}
		looked++
		if was, known := learned.Outcomes[k]; known && was == outcome {
			equal++
		} else if known {
			differing++
		}
	}
	chance := (float64(learned.Twins) + 0.5) / 256
	expected := float64(chance * looked)
	// The same users on another day have the same features, and only their labels show that the records are new.
	copied := differing <= expected+equal/50
	if !copied || equal < looked/100 || equal-expected < 1+float64(4*math.Sqrt(expected)) {
		return 0
	}
	return equal / looked
}

// LearnedWarning says that a model has trained on the records of a split, and is empty if it has not. named says that the split is
// one of its own job.
func (s *Set) LearnedWarning(j *job.Job, split string, named bool) string {
	const advice = "scores are too good: use --data with later records"
	if named && (slices.Contains(j.FinalSplits(), split) || slices.Contains(j.Spec.Data.Seen, split)) {
		return fmt.Sprintf("a final stage trains on the %s split, so its %s", split, advice)
	}
	if named && split == "train" {
		return "the model has trained on these records, so their " + advice
	}
	if share := s.LearnedShare(split, j.Spec.Data.Learned); share > 0 {
		return fmt.Sprintf("the model has trained on about %s of these records, so their %s", show.Percent(share), advice)
	}
	return ""
}

// recognizable reports whether the records of a file can be compared with those that a model has learned.
func recognizable(f source.File, d job.Data) (bool, error) {
	if sampled := len(samplesIn(d.Learned)) > 0; !sampled || schema.Sparse(d.Format) {
		return sampled, nil
	}
	names, err := source.ColumnNames(f, d)
	return !slices.ContainsFunc(d.IdentityColumns(), func(column string) bool { return schema.ColumnIndex(names, column) < 0 }), err
}
