package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Records with equal features are either copies of one event, or different events of a log with few fields. Copies must stay
// in one split and fold, and different events must not. Single records cannot tell which they are, but their labels together
// can: those of copies always agree.

// surveyMax bounds the identities of a survey.
const surveyMax = 1 << 13

// survey counts the records of a sample of the identities, which is chosen as that of a keySample is.
type survey struct {
	Level int
	Of    map[shard.Key]sightings
	// All counts the records of every identity.
	All sightings
}

// sightings are counts of records by split, and outcomes by their labels.
type (
	sightings [len(schema.SplitNames)]outcomes
	outcomes  [encode.Outcomes]int64
)

func (o outcomes) plus(more outcomes) outcomes {
	for i, n := range more {
		o[i] += n
	}
	return o
}

func (o outcomes) count() (n float64) {
	for _, of := range o {
		n += float64(of)
	}
	return n
}

// disagreeing counts the pairs of one record from each whose labels differ.
func (o outcomes) disagreeing(other outcomes) (pairs float64) {
	for i, n := range o {
		pairs += float64(float64(n) * (other.count() - float64(other[i])))
	}
	return pairs
}

func (s sightings) plus(more sightings) sightings {
	return sightings{s[0].plus(more[0]), s[1].plus(more[1]), s[2].plus(more[2])}
}

func (s sightings) pooled() outcomes { return s[0].plus(s[1]).plus(s[2]) }

func trainingOnly(s sightings) outcomes { return s[0] }

// take adds the records of some findings. Neither their order nor how the data were divided matters.
func (s *survey) take(f *findings) {
	for _, r := range f.sightings {
		if s.All[r.Split][r.Outcome]++; covered(shard.Key(r.Identity), s.Level) {
			var one sightings
			one[r.Split][r.Outcome] = 1
			s.add(shard.Key(r.Identity), one)
		}
	}
	s.raise(f.Survey.Level)
	s.All = s.All.plus(f.Survey.All)
	for k, of := range f.Survey.Of {
		if covered(k, s.Level) {
			s.add(k, of)
		}
	}
}

func (s *survey) add(k shard.Key, more sightings) {
	if s.Of == nil {
		s.Of = map[shard.Key]sightings{}
	}
	for s.Of[k] = s.Of[k].plus(more); len(s.Of) > surveyMax; {
		s.raise(s.Level + 1)
	}
}

func (s *survey) raise(level int) {
	if level > s.Level {
		s.Level = level
		maps.DeleteFunc(s.Of, func(k shard.Key, _ sightings) bool { return !covered(k, level) })
	}
}

// sorted returns the identities that have several records in a fixed order, for sums that do not depend on that of the map.
// It only counts the records of all others, which are usually most.
func (s *survey) sorted() (repeated []sightings, single sightings) {
	var keys []shard.Key
	for k, seen := range s.Of {
		if seen.pooled().count() > 1 {
			keys = append(keys, k)
		} else {
			single = single.plus(seen)
		}
	}
	slices.Sort(keys)
	for _, k := range keys {
		repeated = append(repeated, s.Of[k])
	}
	return repeated, single
}

// repeats describes how often some records have the identity of another.
type repeats struct {
	// records counts all, and distinct estimates their identities.
	records, distinct float64
	// The sample has so many records. Of these, twins share their identity, and later are not its first.
	sampled, twins, later float64
	// Of so many judged later ones, differing have another label, and chance would if they were unrelated.
	judged, differing, chance float64
}

func (s *survey) repeats(of func(sightings) outcomes) (r repeats) {
	var repeated []outcomes
	several, single := s.sorted()
	r.sampled = of(single).count()
	for _, seen := range several {
		o := of(seen)
		if r.sampled += o.count(); o.count() > 1 {
			r.twins, r.later, repeated = r.twins+o.count(), r.later+o.count()-1, append(repeated, o)
		}
	}
	// Only the rarer half is judged. Where there are copies, the others are often the copies of several events.
	slices.SortStableFunc(repeated, func(a, b outcomes) int { return cmp.Compare(a.count(), b.count()) })
	for _, o := range repeated {
		if o.count() <= repeated[len(repeated)/2].count() {
			r.judged, r.differing = r.judged+o.count()-1, r.differing+o.disagreeing(o)/o.count()
		}
	}
	all := of(s.All)
	r.records, r.distinct = all.count(), math.Ldexp(r.sampled-r.later, s.Level)
	r.chance = r.judged * all.disagreeing(all) / max(1, r.records*r.records)
	return r
}

// merged reports whether equal rows were merged, so that each label has one row with their number as its weight.
func (r repeats) merged(s *schema.Schema) bool {
	return s.Weight != nil && r.judged-r.chance >= 6 && r.differing == r.judged
}

// natural reports whether many records are equal although they are different events.
func (r repeats) natural(s *schema.Schema) bool {
	id, times := &s.Identity, r.records/max(1, r.distinct)
	switch {
	case times < 1.1 || r.merged(s): // keeping so few together does no harm
		return false
	case 9*times*times >= r.distinct: // too few different records to draw from
		return true
	case id.By != job.ByNeighbors && len(id.Fields) == 1 && len(id.Dense)+len(id.Others) == 0: // held-out values would all be new
		return true
	}
	// The more records repeat, the more it costs to keep them together, and the less evidence is needed.
	return r.differing > 0 && times*times*r.differing >= r.chance
}

// errNatural says that the first pass must begin again, with the next way to identify records.
var errNatural = errors.New("equal records are natural")

var nextIdentity = map[string]string{job.ByContent: job.ByNeighbors, job.ByNeighbors: job.ByPosition}

// choosingIdentity opens the data with one way to identify records after the other, for as long as that ends with errNatural.
func choosingIdentity(d job.Data, open func(job.Data) (*Set, error)) (*Set, error) {
	for d.Identity.Chosen = job.ByContent; ; d.Identity.Chosen = nextIdentity[d.Identity.Chosen] {
		if s, err := open(d); !errors.Is(err, errNatural) {
			return s, err
		}
	}
}

// mustRetry reports whether the survey of the training files calls for errNatural.
func (s *Set) mustRetry(of *survey) bool {
	return s.chooses && nextIdentity[s.schema.Identity.By] != "" && of.repeats(sightings.pooled).natural(s.schema)
}

// duplicateNotices report copies within the training split, and records of other splits that it has, too.
func (s *Set) duplicateNotices() (all []Notice) {
	train := s.found.Survey.repeats(trainingOnly)
	natural := train.natural(s.schema)
	if share := train.later / train.sampled; !natural && share >= 0.05 && train.chance >= 5 && train.differing < train.chance/8 {
		advice := "copies count as more weight, so oversampled labels raise the predictions; remove them if that is not intended"
		if id := s.schema.Identity; id.By == job.ByPosition && (id.Folds || s.schema.Held.Random()) {
			advice = "copies leak their labels to each other; remove them, or set data.identity.by to content"
		}
		all = append(all, Notice{Text: fmt.Sprintf("%s of the training records duplicate another one: %s", show.Percent(share), advice)})
	}
	for split, name := range schema.SplitNames {
		if split == 0 || slices.ContainsFunc(s.repeated, func(n Notice) bool { return n.Split == name }) {
			continue
		}
		if share := s.found.Survey.overlap(split, natural); share >= 0.01 {
			all = append(all, Notice{Split: name, Text: fmt.Sprintf(
				"%s of the records of %s duplicate training records, so its score may look better than the model is: remove the overlap between the splits", show.Percent(share), name)})
		}
	}
	if share := s.sampleOf("test").shareIn(s.sampleOf("valid")); share > 0 {
		all = append(all, Notice{Split: "test", Text: fmt.Sprintf(
			"%s of the records of test duplicate validation records, so its score is too good, above all after a final stage: remove the overlap between the splits", show.Percent(share))})
	}
	return all
}

// sharing compares the sampled records of a split with those of an earlier one.
type sharing struct {
	// Of the records, shared have an identity of the earlier split, and expected would have one if they were fresh.
	records, shared, expected float64
	// Of the shared records, differing have another label there, and chance would if they were unrelated.
	differing, chance float64
}

func (s *survey) sharing(split, earlier int) (x sharing) {
	several, single := s.sorted()
	x.records = single[split].count()
	for _, seen := range several {
		if x.records += seen[split].count(); seen[earlier].count() > 0 {
			x.shared += seen[split].count()
			x.differing += seen[split].disagreeing(seen[earlier]) / seen[earlier].count()
		}
	}
	// A fresh record has a twin in the earlier split about as often as a record of that split has.
	own := s.repeats(func(seen sightings) outcomes { return seen[earlier] })
	x.expected = x.records * own.twins / own.sampled
	x.chance = x.shared * s.All[split].disagreeing(s.All[earlier]) / (s.All[split].count() * own.records)
	return x
}

// beyondChance reports whether more records are shared than the earlier split's own duplicates explain.
func (x sharing) beyondChance() bool {
	return x.shared-x.expected > float64(4*math.Sqrt(x.expected+1)) && (x.differing < 0.6*x.chance || x.shared > 0.9*x.records)
}

// overlap returns the share of a split's records that the training split has, too, or 0 if chance explains them.
func (s *survey) overlap(split int, natural bool) float64 {
	if x := s.sharing(split, 0); x.beyondChance() || !natural && x.chance >= 5 && x.differing < x.chance/10 {
		return x.shared / x.records
	}
	return 0
}

// copied returns the share of a split's records that an earlier split has, too, if most of these are clearly copies, and 0 otherwise.
// Fresh records with the features of old ones have other labels now and then, and copies never do.
func (s *survey) copied(split, earlier int) float64 {
	x := s.sharing(split, earlier)
	excess := x.shared - x.expected
	sameLabels := x.differing <= x.expected+float64(4*math.Sqrt(x.expected))+x.shared/50
	if x.beyondChance() && excess >= max(x.records/100, x.expected) && sameLabels {
		return x.shared / x.records
	}
	return 0
}
