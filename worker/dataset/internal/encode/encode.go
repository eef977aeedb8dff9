// Package encode turns Arrow record batches into blocks of keys, weights and labels. It finds bad records, and leaves
// out the rows of other splits and the negatives that sampling drops.
package encode

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

// Encoder turns record batches into keys. It is for one goroutine.
type Encoder struct {
	Schema *schema.Schema
	Cols   []Column // of the fields, the group and the label
	Labels []uint8
	// Targets and dense are the numbers of block.Batch, which helpers read.
	Targets, dense []float32
	helpers        []*Encoder
	samples        []float32 // the weights of the samples, empty when all are 1
	Bad            []bool
	Faults         []fault.Record
	numbers, ages  []float64
	memo           []*intMemo // per field, made when first needed
	short          *shortTexts
	dicts          []dictCache // per field
	sub            *Encoder    // of dictionaries, made when first needed
	entries        bool        // it is such a one
	text           []byte      // of a normal form
	spelled        []byte      // of a value that was rewritten
	items          []shard.Key // of a list in a text
	terms          tokens.Terms
	unpacked       unpacked
	aligned        Column   // spare memory for Align
	Events         []event  // of the record batch
	Others         []string // labels beside the positive one
	// Zero and Minus are the first rows of the record batch with these labels, or -1.
	Zero, Minus int
	thin        thin
	portion     portion
	identities  identities
	// late says that the file is one of job.DelayWindow.Late.
	late bool
	// maturity is that of each row, and empty without a label delay.
	maturity []maturity
	// repeats says that an earlier job has learned prompt labels of the file. prompt says of each row whether this job takes them.
	repeats bool
	prompt  []bool
	// Surveys may be set after Begin. Sightings then has the good records of the record batch, of all splits.
	Surveys   bool
	Sightings []Sighting
	// Census, if it is set after Begin, counts the records of all splits.
	Census *Census
	Out    builder
	// Also are encoders that have begun the same unit for the splits that are held out of it. Encode fills their Out, too.
	Also []*Encoder
}

// event is something unusual in a row that is read all the same.
type event struct {
	Row   int
	Kind  fault.Oddity
	Field int
	Size  int64
}

func (e *Encoder) event(row, field int, kind fault.Oddity, size int64) {
	e.Events = append(e.Events, event{row, kind, field, size})
}

// New returns an encoder for the record batches of a schema.
func New(s *schema.Schema) *Encoder {
	n := len(s.Fields) + 2
	return &Encoder{Schema: s, Cols: make([]Column, n), dicts: make([]dictCache, n)}
}

// Begin empties e.Out for a unit: the number-th of its split.
func (e *Encoder) Begin(split string, number, records int) {
	e.Out.reset(len(e.Schema.Fields), records)
	for i := range e.dicts {
		e.dicts[i].forget()
	}
	for _, h := range e.helpers {
		h.Begin("", number, records)
	}
	e.thin, e.Surveys, e.Census = newThin(e.Schema, split, number), false, nil
	e.portion.begin(e.Schema, split, number)
	e.identities = identities{hashes: e.identities.hashes, groups: e.identities.groups}
}

// Encode appends the good rows of r to e.Out and returns one fault per bad
// row, ascending; the slice is reused. An error is about a whole column.
func (e *Encoder) Encode(r *cells.Records) ([]fault.Record, error) {
	rows := int(r.Rec.NumRows())
	e.Faults, e.Events = append(e.Faults[:0], r.Broken...), e.Events[:0]
	e.Labels = slices.Grow(e.Labels[:0], rows)[:rows]
	if err := e.encodeLabels(r.Rec); err != nil {
		return nil, err
	}
	e.findMaturity(r.Rec)
	e.excusePending()
	for i := range e.Schema.Fields {
		if err := e.encodeFromRecords(i, &e.Schema.Fields[i], r.Rec); err != nil {
			return nil, err
		}
	}
	e.Align()
	e.noteLeaks()
	if err := e.encodeDense(r.Rec); err != nil {
		return nil, err
	}
	if err := e.encodeWeightAndGroup(r.Rec); err != nil {
		return nil, err
	}
	// The first fault of a row is kept: a broken row before its label, the
	// label before the fields, these in the order of the schema.
	slices.SortStableFunc(e.Faults, func(a, b fault.Record) int { return a.Row - b.Row })
	e.Faults = slices.CompactFunc(e.Faults, func(a, b fault.Record) bool { return a.Row == b.Row })
	e.Bad = slices.Grow(e.Bad[:0], rows)[:rows]
	for r, label := range e.Labels {
		e.Bad[r] = e.Schema.Retrieval && label != block.LabelPositive || e.weightless(r) && !e.Schema.Scoring
	}
	for _, f := range e.Faults {
		e.Bad[f.Row] = true
	}
	if e.Census != nil {
		e.count(e.Census)
	}
	if err := e.identify(r.Rec); err != nil {
		return nil, err
	}
	e.keepWindow()
	if err := e.portion.assign(e, r.Rec); err != nil {
		return nil, err
	}
	e.sight()
	e.shiftLabels(r.Rec)
	for _, other := range e.Also {
		other.Labels, other.Bad, other.Faults = append(other.Labels[:0], e.Labels...), append(other.Bad[:0], e.Bad...), other.Faults[:0]
	}
	e.drop()
	if err := e.add(e); err != nil {
		return nil, err
	}
	for _, other := range e.Also {
		for i := range e.Cols {
			e.Cols[i].WriteOut() // the places of a dictionary's values are those of e.Out
		}
		if err := other.add(e); err != nil {
			return nil, err
		}
	}
	return e.Faults, nil
}

// add appends the rows of its split to e.Out, from the columns that an encoder has.
func (e *Encoder) add(from *Encoder) error {
	folds := e.Schema.Identity.Folds && e.Schema.Identity.By != job.ByPosition
	for r, split := range from.portion.splits {
		if e.Bad[r] = e.Bad[r] || split != e.portion.split; folds && !e.Bad[r] {
			e.Out.folds = append(e.Out.folds, Fold(from.identities.hashes[r]))
		}
	}
	e.Out.add(e.Labels, e.Bad, from.Cols[:len(e.Schema.Fields)])
	e.Out.addExtras(e.Bad, from.samples, from.Cols[len(e.Schema.Fields)].Keys)
	e.Out.targets, e.Out.dense = appendGood(e.Out.targets, from.Targets, e.Bad), appendGood(e.Out.dense, from.dense, e.Bad)
	if len(e.Out.keys) > math.MaxInt32 {
		return fmt.Errorf("a row group or record batch has more than %d values; write smaller ones", math.MaxInt32)
	}
	return nil
}

// Fault notes a bad record.
func (e *Encoder) Fault(row, col int, format string, args ...any) {
	e.Faults = append(e.Faults, fault.Record{Row: row, Col: col, Msg: fmt.Sprintf(format, args...)})
}

// EncodeField fills e.Cols[i], with its keys written out.
func (e *Encoder) EncodeField(i int, f *schema.Field, a arrow.Array) error {
	err := e.encodeColumn(i, f, a)
	e.Cols[i].WriteOut()
	return err
}

// encodeFromRecords fills e.Cols[i] from the columns that a field reads. An error names the column.
func (e *Encoder) encodeFromRecords(i int, f *schema.Field, rec arrow.Record) error {
	if f.Until != nil {
		return e.encodeAges(f, &e.Cols[i], rec)
	}
	if err := e.encodeColumn(i, f, rec.Column(1+f.Col)); err != nil {
		return fmt.Errorf("column %q: %w", f.Column, err)
	}
	return nil
}

// encodeColumn fills e.Cols[i].
func (e *Encoder) encodeColumn(i int, f *schema.Field, a arrow.Array) error {
	c := &e.Cols[i]
	c.clear()
	if f.Unread {
		c.Keys = slices.Repeat([]shard.Key{f.Hash.Missing()}, a.Len())
		return nil
	}
	if f.Weighted {
		e.encodeWeighted(i, f, c, a)
		return nil
	}
	a = e.Unpacked(f, a)
	if f.Sequence {
		return e.encodeSequence(i, f, c, a)
	}
	if d, ok := a.(*array.Dictionary); ok {
		return e.encodeDict(i, f, c, d)
	}
	if f.Numeric {
		if e.encodeShort(i, f, c, a) {
			return nil
		}
		return e.encodeNumbers(f, c, a)
	}
	if f.Words {
		e.encodeWords(i, f, c, a)
		return nil
	}
	if f.Part != "" {
		return e.encodeParts(f, c, a)
	}
	if l, ok := a.(array.ListLike); ok {
		return e.encodeList(i, f, c, l)
	}
	if f.Separator != "" {
		return e.encodeSplit(i, f, c, a, e.AddSplit)
	}
	if f.Bracketed && cells.TextOf(a) != nil {
		return e.encodeSplit(i, f, c, a, e.AddBracketed)
	}
	err := e.encodeCategories(i, f, c, a)
	if err == nil && f.ValueWeight != 0 { // a single value weighs as much as a list of one
		c.WriteOut()
		c.weighed(len(c.Keys))
		for r, k := range c.Keys {
			c.Weights[r] = f.WeightOf(k)
		}
	}
	return err
}

// encodeNumbers encodes a numeric field.
func (e *Encoder) encodeNumbers(f *schema.Field, c *Column, a arrow.Array) error {
	values, err := e.fieldNumbers(f, a)
	if err != nil {
		return err
	}
	e.setNumbers(f, c, values)
	return nil
}

// setNumbers fills the empty column of a numeric field.
func (e *Encoder) setNumbers(f *schema.Field, c *Column, values []float64) {
	c.Keys = slices.Grow(c.Keys, len(values))[:len(values)]
	if f.Transform != schema.TransformBucket {
		c.weighed(len(values))
	}
	for r, v := range values {
		key, weight := e.Number(r, f, v)
		if c.Keys[r] = key; c.Weights != nil {
			c.Weights[r] = weight
		}
	}
}

// Number returns the key and the weight of a row's number, NaN where it is missing.
func (e *Encoder) Number(row int, f *schema.Field, v float64) (shard.Key, float32) {
	if math.IsNaN(v) {
		return f.Hash.Missing(), 1
	}
	if f.Transform == schema.TransformBucket {
		return schema.BucketKey(f.Hash, schema.Bucket(v)), 1
	}
	w, ok := f.Weight(v)
	if !ok {
		e.Fault(row, 1+f.Col, "%v does not fit a 32-bit float", v)
		return f.Hash.Missing(), 1
	}
	return f.Hash.Value(), w
}
