package dataset

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
)

// records is one decoded Arrow record batch on its way to the schema.
type records struct {
	// rec has the label as column 0 and schema.columns[c] as column 1+c.
	rec arrow.Record
	// broken are the rows that could not even be split into columns, ascending.
	broken []fault
	// at reports where a row's column col of rec is (-1: the row itself); valid
	// until the consumer of the records returns.
	at func(row, col int) InputError
}

// column is one encoded field of a record batch.
type column struct {
	// keys has one element per row, or per occurrence when ends is not nil.
	keys []shard.Key
	// weights is nil when all are 1.
	weights []float32
	// ends is nil when every row has one value; else row r's occurrences end
	// at ends[r].
	ends []int32

	// dict is not nil while codes stand for the keys: the place in the dictionary of the
	// value of every row.
	dict  *dictCache
	codes []int32
	// room is memory for weights, ownCodes for codes that are not those of the record batch.
	room     []float32
	ownCodes []int32
}

// writeOut makes keys of codes.
func (c *column) writeOut() {
	if c.dict == nil {
		return
	}
	c.keys = slices.Grow(c.keys[:0], len(c.codes))[:len(c.codes)]
	for r, code := range c.codes {
		c.keys[r] = c.dict.col.keys[code]
	}
	c.dict = nil
}

// weighed makes room for the weights of n rows.
func (c *column) weighed(n int) {
	c.room = slices.Grow(c.room[:0], n)[:n]
	c.weights = c.room
}

// places writes the places of the values of some rows among the different ones of the
// field, step apart. The column has one value in every row.
func (c *column) places(to []uint16, step int, rows []int32, met *distinct) {
	if c.dict == nil {
		for i, r := range rows {
			to[i*step] = met.place(c.keys[r])
		}
		return
	}
	if !c.dict.repeats {
		c.dict.placeAll(to, step, rows, c.codes, met)
		return
	}
	placed, codes := c.dict.placed, c.codes
	for i, r := range rows {
		if p := placed[codes[r]]; p > 0 {
			to[i*step] = uint16(p - 1)
		} else {
			to[i*step] = c.dict.place(c.codes[r], met)
		}
	}
}

// span returns the range of row r's occurrences.
func (c *column) span(r int) (lo, hi int) {
	if c.ends == nil {
		return r, r + 1
	}
	if r > 0 {
		lo = int(c.ends[r-1])
	}
	return lo, int(c.ends[r])
}

// encoder turns record batches into keys. It is for one goroutine.
type encoder struct {
	schema  *schema
	cols    []column // of the fields, the group and the label
	labels  []uint8
	samples []float32 // the weights of the samples, empty when all are 1
	bad     []bool
	faults  []fault
	numbers []float64
	memo    []*intMemo  // per field, made when first needed
	dicts   []dictCache // per field
	sub     *encoder    // of dictionaries, made when first needed
	entries bool        // it is such a one
	text    []byte      // of a normal form
	events  []event     // of the record batch
	others  []string    // labels beside the positive one
	// zero and minus are the first rows of the record batch with these labels, or -1.
	zero, minus int
	thin        thin
	portion     portion
	out         builder
}

// event is something unusual in a row that is read all the same.
type event struct {
	row   int
	kind  oddity
	field int
	size  int64
}

func (e *encoder) event(row, field int, kind oddity, size int64) {
	e.events = append(e.events, event{row, kind, field, size})
}

func newEncoder(s *schema) *encoder {
	n := len(s.fields) + 2
	return &encoder{schema: s, cols: make([]column, n), dicts: make([]dictCache, n)}
}

// begin empties e.out for a unit.
func (e *encoder) begin(u *unit) {
	e.out.reset(len(e.schema.fields), u.records)
	for i := range e.dicts {
		e.dicts[i].forget()
	}
	e.thin, e.portion = e.schema.newThin(u.split, u.number), e.schema.newPortion(u.split, u.number)
}

// encode appends the good rows of r to e.out and returns one fault per bad
// row, ascending; the slice is reused. An error is about a whole column.
func (e *encoder) encode(r *records) ([]fault, error) {
	rows := int(r.rec.NumRows())
	e.faults, e.events = append(e.faults[:0], r.broken...), e.events[:0]
	e.labels = slices.Grow(e.labels[:0], rows)[:rows]
	if err := e.encodeLabels(r.rec.Column(0)); err != nil {
		return nil, err
	}
	for i := range e.schema.fields {
		f := &e.schema.fields[i]
		if err := e.encodeColumn(i, f, r.rec.Column(1+f.col)); err != nil {
			return nil, fmt.Errorf("column %q: %w", f.column, err)
		}
	}
	if err := e.encodeWeightAndGroup(r.rec); err != nil {
		return nil, err
	}
	// The first fault of a row is kept: a broken row before its label, the
	// label before the fields, these in the order of the schema.
	slices.SortStableFunc(e.faults, func(a, b fault) int { return a.row - b.row })
	e.faults = slices.CompactFunc(e.faults, func(a, b fault) bool { return a.row == b.row })
	e.bad = slices.Grow(e.bad[:0], rows)[:rows]
	clear(e.bad)
	for _, f := range e.faults {
		e.bad[f.row] = true
	}
	e.drop()
	if err := e.portion.leaveOut(e, r.rec); err != nil {
		return nil, err
	}
	e.out.add(e.labels, e.bad, e.cols[:len(e.schema.fields)])
	e.out.addExtras(e.bad, e.samples, e.cols[len(e.schema.fields)].keys)
	if len(e.out.keys) > math.MaxInt32 {
		return nil, fmt.Errorf("a row group or record batch has more than %d values; write smaller ones", math.MaxInt32)
	}
	return e.faults, nil
}

// fault notes a bad record.
func (e *encoder) fault(row, col int, format string, args ...any) {
	e.faults = append(e.faults, fault{row: row, col: col, msg: fmt.Sprintf(format, args...)})
}

// encodeField fills e.cols[i], with its keys written out.
func (e *encoder) encodeField(i int, f *field, a arrow.Array) error {
	err := e.encodeColumn(i, f, a)
	e.cols[i].writeOut()
	return err
}

// encodeColumn fills e.cols[i].
func (e *encoder) encodeColumn(i int, f *field, a arrow.Array) error {
	c := &e.cols[i]
	c.keys, c.weights, c.ends, c.dict = c.keys[:0], nil, nil, nil
	if d, ok := a.(*array.Dictionary); ok {
		return e.encodeDict(i, f, c, d)
	}
	if f.numeric {
		return e.encodeNumbers(f, c, a)
	}
	if l, ok := a.(array.ListLike); ok {
		return e.encodeList(i, f, c, l)
	}
	if f.separator != "" {
		return e.encodeSplit(i, f, c, a)
	}
	return e.encodeCategories(i, f, c, a)
}

// encodeNumbers encodes a numeric field.
func (e *encoder) encodeNumbers(f *field, c *column, a arrow.Array) error {
	values, err := e.fieldNumbers(f, a)
	if err != nil {
		return err
	}
	c.keys = slices.Grow(c.keys, len(values))[:len(values)]
	if f.transform != transformBucket {
		c.weighed(len(values))
	}
	for r, v := range values {
		key, weight := e.number(r, f, v)
		if c.keys[r] = key; c.weights != nil {
			c.weights[r] = weight
		}
	}
	return nil
}

// number returns the key and the weight of a row's number, NaN where it is missing.
func (e *encoder) number(row int, f *field, v float64) (shard.Key, float32) {
	if math.IsNaN(v) {
		return f.hash.Missing(), 1
	}
	if f.transform == transformBucket {
		return bucketKey(f.hash, bucket(v)), 1
	}
	w, ok := f.weight(v)
	if !ok {
		e.fault(row, 1+f.col, "%v does not fit a 32-bit float", v)
		return f.hash.Missing(), 1
	}
	return f.hash.Value(), w
}

// finish ends a row of a column with several values per row, whose kept values
// start at from: no values is a missing value, and mean pooling divides by
// their number.
func (c *column) finish(f *field, from int) {
	n := len(c.keys) - from
	if n == 0 {
		c.keys = append(c.keys, f.hash.Missing())
		c.weights = append(c.weights, 1)
		n = 1
	}
	if n > 1 && !f.sum {
		for i := from; i < len(c.keys); i++ {
			c.weights[i] /= float32(n)
		}
	}
	c.ends = append(c.ends, int32(len(c.keys)))
}

// settle drops what a column with several values per row turned out not to
// need.
func (c *column) settle() {
	if !slices.ContainsFunc(c.weights, func(w float32) bool { return w != 1 }) {
		c.weights = nil
	}
	if len(c.keys) == len(c.ends) {
		c.ends = nil
	}
}
