package dataset

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

const (
	// unknownHigh is the share of unknown values from which on a field is warned about:
	// usually its ids are spelled otherwise than in training.
	unknownHigh = 0.5
	// unknownTold is the share from which on a run says it; inspection shows all.
	unknownTold = 0.01
	// unknownShown is how many fields the line of a split names.
	unknownShown = 4
	// rangeHigh is the size of a numeric value from which on a model hardly learns when
	// it goes in as it is.
	rangeHigh = 30
	// adviceValues is how many values of a field it takes to draw advice from their unknown share.
	adviceValues = 20
)

// vocabulary knows which values of every field the training split has, and counts how
// many of the other splits' it has not. Splits are added one after the other, training
// first; the units of one by several goroutines at once.
type vocabulary struct {
	// fields are those of the schema, and then the crosses.
	fields []fieldVocabulary
	// crosses is nil without any. Nothing is fitted in it, so a quantile field takes part only as present or missing.
	crosses *derive.Plan
	numbers *numberSummary
}

type fieldVocabulary struct {
	*schema.Field
	crossed bool
	words   *words
	summary *summary // nil unless the field needs a fit

	mu       sync.Mutex // guards what follows
	largest  float32    // of the values that go into the model as they are
	of, lack map[string]int64
	// met is nil unless the vocabulary is sampled: see newSampledVocabulary. words.mu guards it.
	met map[string]*keyCounts
	// Of the training split: its records, those without a value, and whether one has several or a weighted one.
	records, missing int64
	several          bool
	// forms are those of the values in all splits. Set.learn adds to them, one unit after the other.
	forms spelling.Forms
}

// words are the values that training has of the fields that share rows.
type words struct {
	mu    sync.Mutex // guards what follows
	known keySample
	// occurrences counts those of a smaller sample.
	occurrences keyCounts
	// counted also has the values of the other splits.
	counted splitCounts
}

// newVocabulary returns an empty one for the fields of a model, of which the schema has those that read a column.
func newVocabulary(s *schema.Schema, crosses *derive.Plan, model []job.Field) *vocabulary {
	fields, summaries := slices.Clone(s.Fields), newSummaries(model)
	for _, f := range model {
		if f.Crossed() {
			fields = append(fields, schema.Field{Name: f.Name, Hash: shard.NewHasher(f.Name)})
		}
	}
	v := &vocabulary{fields: make([]fieldVocabulary, len(fields)), crosses: crosses, numbers: newNumberSummary(s)}
	shared := map[shard.Hasher]*words{}
	for i := range v.fields {
		f := &fields[i]
		if shared[f.Hash] == nil {
			shared[f.Hash] = &words{counted: newSplitCounts(), occurrences: keyCounts{limit: rareSample, times: map[shard.Key]int64{}}}
		}
		v.fields[i] = fieldVocabulary{Field: f, crossed: i >= len(s.Fields), words: shared[f.Hash], summary: summaries[f.Name], of: map[string]int64{}, lack: map[string]int64{}}
	}
	return v
}

// add takes in a unit of a split.
func (v *vocabulary) add(split string, b *block.Block) {
	addBlock(v.fields[:b.Fields], split, b)
	v.numbers.add(split, b)
	if v.crosses != nil {
		addBlock(v.fields[b.Fields:], split, v.crosses.Crosses(b))
	}
}

// unitValues are the values that a unit has in one field.
type unitValues struct {
	keys []shard.Key
	// times has the occurrences of each key.
	times []int32
}

// blockRoom is the memory in which addBlock reads a block.
type blockRoom struct {
	// times is that of block.Block.Times. listed has a field of a block without an index.
	times   []int32
	listed  unitValues
	numbers []float32
}

var blockRooms = sync.Pool{New: func() any { return new(blockRoom) }}

// valuesOf returns those of field at. Only a block without an index has keys more than once. The next call may replace the result.
func (room *blockRoom) valuesOf(b *block.Block, at int) unitValues {
	if b.Index != nil {
		return unitValues{b.Different(at), room.times[b.First[at]:b.First[at+1]]}
	}
	all := &room.listed
	all.keys = all.keys[:0]
	for r := range b.Rows {
		lo, hi := b.Span(r, at)
		all.keys = append(all.keys, b.Keys[lo:hi]...)
	}
	for len(all.times) < len(all.keys) {
		all.times = append(all.times, 1)
	}
	return unitValues{all.keys, all.times[:len(all.keys)]}
}

func addBlock(fields []fieldVocabulary, split string, b *block.Block) {
	room := blockRooms.Get().(*blockRoom)
	defer blockRooms.Put(room)
	if b.Index != nil {
		room.times = b.Times(room.times)
	}
	for i := range fields {
		f, values := &fields[i], room.valuesOf(b, i)
		if b.Weights != nil && (f.Numeric || !f.Sequence) {
			f.measure(b, i)
		}
		if split != schema.SplitNames[0] {
			f.compare(split, values)
			continue
		}
		f.words.learn(values, !f.Numeric)
		f.count(b, i, values)
		if f.summary != nil {
			room.numbers = b.Numbers(room.numbers[:0], i, f.Hash.Value())
			f.summary.add(room.numbers, b.Samples)
		}
	}
}

// measure notes the largest number or weight of a field.
func (f *fieldVocabulary) measure(b *block.Block, at int) {
	var largest uint32 // the bits of sizes are in their order, and cheaper to compare
	note := func(w float32) { largest = max(largest, math.Float32bits(w)&^(1<<31)) }
	if b.Index == nil {
		for r := range b.Rows {
			lo, hi := b.Span(r, at)
			for _, w := range b.Weights[lo:hi] {
				note(w)
			}
		}
	} else if i := slices.Index(b.Weighted, int32(at)); i >= 0 {
		for ; i < len(b.Weights); i += len(b.Weighted) {
			note(b.Weights[i])
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.largest = max(f.largest, math.Float32frombits(largest))
}

// count counts the training records of a unit that have no value of the field.
func (f *fieldVocabulary) count(b *block.Block, at int, values unitValues) {
	none, missing, several := f.Hash.Missing(), 0, false
	if b.Index == nil {
		for r := range b.Rows {
			lo, hi := b.Span(r, at)
			if b.Keys[lo] == none {
				missing++
			}
			several = several || hi-lo > 1 || b.Weights != nil && b.Weights[lo] != 1
		}
	} else {
		several = slices.Contains(b.Weighted, int32(at))
		if place := slices.Index(values.keys, none); place >= 0 {
			missing = int(values.times[place])
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.records, f.missing, f.several = f.records+int64(b.Rows), f.missing+int64(missing), f.several || several && !f.Numeric
}

// learn adds the values of a unit. With count, it also counts their occurrences.
func (w *words) learn(values unitValues, count bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if count {
		w.occurrences.addAll(values)
		w.counted[0].addAll(values)
	}
	w.known.addAll(values.keys)
}

// compare counts the values that training does not have.
func (f *fieldVocabulary) compare(split string, values unitValues) {
	f.words.mu.Lock()
	defer f.words.mu.Unlock()
	f.words.counted[slices.Index(schema.SplitNames[:], split)].addAll(values)
	var of, lack int64
	if met := f.met[split]; met != nil {
		met.addAll(values)
		for _, times := range values.times {
			met.all += int64(times)
		}
	} else {
		of, lack = f.words.known.compare(values)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.of[split] += of
	f.lack[split] += lack
}

// UnknownValues is the share of the values of a field in a split that the training
// split does not have.
type UnknownValues struct {
	Field string  `json:"field"`
	Split string  `json:"split"`
	Share float64 `json:"share"`
	// Values is how many the share is of, or 0 if that is not known.
	Values int64 `json:"-"`
}

// unknown lists the shares, split by split in the order of the fields.
func (v *vocabulary) unknown() (all []UnknownValues) {
	for _, split := range schema.SplitNames[1:] {
		for i := range v.fields {
			f := &v.fields[i]
			if n := f.of[split]; n > 0 {
				all = append(all, UnknownValues{Field: f.Name, Split: split, Share: float64(f.lack[split]) / float64(n)})
			}
		}
	}
	return all
}

// FieldValues is what there is to know of the values of a field.
type FieldValues struct {
	Field string
	// Distinct counts the different ones in training, with those of fields that share rows.
	// Above 65,536 it is an estimate, and from a few thousand on after a shared first pass.
	Distinct int64
	// Rare estimates how many of them occur exactly once, twice and so on, by job.CountClass. Unlike Distinct, it
	// does not depend on how the data were read.
	Rare []int64
	// Unknown is the share of the values of the first other split that training does not have,
	// nil without such a split.
	Unknown *float64
	// Missing is the share of the training records that have no value; nil if no files were read.
	Missing *float64
	// Several reports whether some training record has several values or a weighted one, or whether the column has the
	// type of a list, here or in the model that the job continues from.
	Several bool
	// Forms says how the values are written, for job.Field.Forms; empty for words and ids.
	Forms string
}

// storedForms returns the forms that the values were encoded in. Those that the job gave stay: other values were rewritten into them.
func (f *fieldVocabulary) storedForms() string {
	if len(f.Forms) == 0 {
		return f.forms.String()
	}
	forms := slices.Clone(f.Forms)
	if f.forms.Has(spelling.List) {
		forms.Add(spelling.List)
	}
	return strings.Join(forms, ",")
}

// FieldValues describes the values of every field, in their order.
func (s *Set) FieldValues() []FieldValues {
	if s.told != nil {
		return s.derivedValues(s.toldFields)
	}
	return s.derivedValues(s.readValues())
}

// readValues describes the values of the vocabulary's fields.
func (s *Set) readValues() []FieldValues {
	all := make([]FieldValues, len(s.vocabulary.fields))
	unknown := s.vocabulary.unknown()
	for i := range all {
		f := &s.vocabulary.fields[i]
		all[i] = FieldValues{Field: f.Name, Forms: f.storedForms(), Several: f.several || f.Bracketed || f.forms.Has(spelling.List)}
		if f.records > 0 {
			all[i].Missing = new(float64(f.missing) / float64(f.records))
		}
		all[i].Distinct, _ = f.words.known.distinct()
		all[i].Rare = f.words.occurrences.classes()
		if at := slices.IndexFunc(unknown, func(u UnknownValues) bool { return u.Field == f.Name }); at >= 0 {
			all[i].Unknown = &unknown[at].Share
		}
	}
	return all
}

// notices says what share of the values is unknown, and which fields look wrong.
func (v *vocabulary) notices() (all []Notice) {
	var large []string
	largest := 0.0
	for i := range v.fields {
		if f := &v.fields[i]; f.largest >= rangeHigh && !f.Numeric && !f.LogWeights {
			all = append(all, Notice{Field: f.Name, Text: fmt.Sprintf(
				"its weights are up to %.3g and go into the model as they are: give each number a field with a key, as fathom init does, or set weights: log", f.largest)})
		} else if f.largest >= rangeHigh && f.Numeric && f.Transform == schema.TransformNone {
			large, largest = append(large, f.Name), max(largest, float64(f.largest))
		}
	}
	for _, name := range large { // alike, so that they become one notice
		all = append(all, Notice{Field: name, Text: fmt.Sprintf(
			"its numbers are up to %.3g and go into the model as they are: set transform to quantile, log or bucket", largest)})
	}
	unknown := slices.DeleteFunc(v.unknown(), func(u UnknownValues) bool { // new combinations and dates are no sign of a mistake
		f := &v.fields[v.named(u.Field)]
		return f.crossed || f.Part != ""
	})
	// The test split is told of only where it is worse than validation.
	valid := map[string]float64{}
	unknown = slices.DeleteFunc(unknown, func(u UnknownValues) bool {
		before, validated := valid[u.Field]
		if u.Split == schema.SplitNames[1] {
			valid[u.Field] = u.Share
		}
		return validated && (u.Share < unknownHigh || before >= unknownHigh)
	})
	for _, split := range schema.SplitNames[1:] {
		// A model that goes on from another one may have met them there.
		all = append(all, lackNotices(split, unknown, "are not in the training files", "the training files lack")...)
	}
	return all
}

// named returns the place of a field.
func (v *vocabulary) named(name string) (at int) {
	for v.fields[at].Name != name {
		at++
	}
	return at
}

// NewIDsAdvice says what to do about ids that live only for a short time.
const NewIDsAdvice = "add each value's age and recent counts as columns, or update more often: see docs/new-items.md"

// UnknownNotices puts the shares of a split's values that a model does not know into words.
func UnknownNotices(split string, unknown []UnknownValues) []Notice {
	return lackNotices(split, unknown, "training never met", "training never met")
}

// RowlessNotices is UnknownNotices for fields whose values wait for their rows, or lose them.
func RowlessNotices(split string, unknown []UnknownValues) []Notice {
	return lackNotices(split, unknown, "training met never, too rarely (min_count, a budget) or too long ago (expire_steps)", "the model has no row for")
}

// usualForIDs ends the notice about unknown values if they give no reason for doubt. Stored results have these words too.
const usualForIDs = "; that is usual for ids, and otherwise check their spelling"

// Noteworthy returns the notices without those about an ordinary share of unknown values. Nearly all data have one, so people
// would learn to overlook the others. Only reports show them.
func Noteworthy(all []Notice) []Notice {
	return slices.DeleteFunc(slices.Clone(all), func(n Notice) bool { return strings.Contains(n.Text, usualForIDs) })
}

func lackNotices(split string, unknown []UnknownValues, lacked, lacks string) []Notice {
	some := slices.DeleteFunc(slices.Clone(unknown), func(u UnknownValues) bool { return u.Split != split || u.Share < unknownTold })
	if len(some) == 0 {
		return nil
	}
	slices.SortStableFunc(some, func(a, b UnknownValues) int { return cmp.Compare(b.Share, a.Share) })
	var parts []string
	for _, u := range some[:min(len(some), unknownShown)] {
		parts = append(parts, fmt.Sprintf("%s %s", text.Line(u.Field), show.Percent(u.Share)))
	}
	if more := len(some) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	n := Notice{Unmet: true, Text: "values of " + split + " that " + lacked + ": " + strings.Join(parts, ", ")}
	var names []string
	for _, u := range some {
		if u.Share >= unknownHigh && (u.Values == 0 || u.Values >= adviceValues) && len(names) < unknownShown {
			names = append(names, text.Line(u.Field))
		}
	}
	if len(names) == 0 {
		n.Text += usualForIDs
		return []Notice{n}
	}
	n.Split = split
	n.Text += fmt.Sprintf("; %s most values of %s: are these the same columns, with their values spelled alike? If so, consider removing such fields",
		lacks, strings.Join(names, ", "))
	return []Notice{n}
}
