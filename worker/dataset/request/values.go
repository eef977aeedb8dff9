package request

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Values reads the values of records that are in no file, such as those of a request, as files are
// read: the same value has the same key. The values of a column are added in the order of the
// records. It is for one goroutine.
type Values struct {
	e       *encode.Encoder
	names   []string // of the columns
	kinds   []ColumnKind
	index   *columnIndex
	readers [][]int // by column: the fields that read it, but for the ages
	records []int   // by column: how many it has
	items   []shard.Key
	derived *derive.Plan
	columns []encode.Column // of the model, if derived is not nil
	fields  []job.Field
	numbers derive.Numbers
	fixed   ScoringValues
	dense   [][]float32 // by dense input, record after record
	ages    []ageTimes
	timed   recordTimes
	sent    *Sent // what is kept as it was sent; nil: nothing
	partial *Sent // see keepNothing
	logged  []job.LoggedColumn
	unread  error
	lookups []lookup
}

// Value is one value of a record as it was sent; the zero value is a missing one.
type Value struct {
	kind  valueKind
	bits  int // of a float
	text  []byte
	int   int64
	float float64
}

type valueKind int

const (
	valueMissing valueKind = iota
	valueText
	valueInt
	valueUint
	valueFloat
	valueBool
)

// Text is what a text file has. It is read before the call that takes it returns.
func Text(text []byte) Value { return Value{kind: valueText, text: text} }

// Int, Uint, Float and Bool are what typed columns have; a Float has 32 or 64 bits.
func Int(x int64) Value               { return Value{kind: valueInt, int: x} }
func Uint(x uint64) Value             { return Value{kind: valueUint, int: int64(x)} }
func Float(x float64, bits int) Value { return Value{kind: valueFloat, float: x, bits: bits} }
func Bool(x bool) Value {
	v := Value{kind: valueBool}
	if x {
		v.int = 1
	}
	return v
}

// NewValues returns a reader of the columns that the fields of d read.
func NewValues(d job.Data) (*Values, error) {
	d.LabelDelay, d.LabelShift = nil, nil
	d.Weight, d.Group, d.Holdout, d.Lacking = "", "", nil, append(d.LabelColumns(), d.FixedColumns()...)
	s, err := schema.New(d, d.ResolvedFields())
	if err != nil {
		return nil, err
	}
	v := &Values{e: encode.New(s), names: s.Columns, kinds: kindsOf(s, schema.Sparse(d.Format)),
		fields: d.ResolvedFields(), logged: d.Logged, numbers: derive.NumbersOf(d), dense: make([][]float32, len(s.Dense)), ages: agesOf(s),
		index: newColumnIndex(s.Columns), readers: make([][]int, len(s.Columns)), records: make([]int, len(s.Columns))}
	if v.derived, err = derive.New(d.Fields); err != nil {
		return nil, err
	}
	if v.fixed, err = ScoringValuesOf(s); err != nil {
		return nil, err
	}
	for i, f := range s.Fields {
		if !f.Unread && f.Until == nil {
			v.readers[f.Col] = append(v.readers[f.Col], i)
		}
	}
	return v, nil
}

// Another returns an empty reader of the same columns, which shares all that never changes. Several goroutines may call it.
func (v *Values) Another() *Values {
	return &Values{e: encode.New(v.e.Schema), names: v.names, kinds: v.kinds, index: v.index, readers: v.readers, derived: v.derived, records: make([]int, len(v.records)),
		fields: v.fields, fixed: v.fixed, logged: v.logged, numbers: v.numbers, dense: make([][]float32, len(v.dense)), ages: agesOf(v.e.Schema),
		timed: recordTimes{column: v.timed.column}}
}

// Columns are the names of the columns; their places are what the other methods take.
func (v *Values) Columns() []string { return v.names }

// Count reports how many records have a value of a column.
func (v *Values) Count(column int) int { return v.records[column] }

// Reset forgets all values.
func (v *Values) Reset() {
	v.sent = nil
	v.unread = nil
	v.lookups = nil
	clear(v.records)
	v.resetAges()
	v.timed.times = v.timed.times[:0]
	for i := range v.dense {
		v.dense[i] = v.dense[i][:0]
	}
	for i := range v.e.Cols {
		c := &v.e.Cols[i]
		c.Keys, c.Weights, c.Ends = c.Keys[:0], c.Weights[:0], c.Ends[:0]
	}
}

// Add adds the value of one record. An error names the column.
func (v *Values) Add(column int, x Value) error {
	v.begin(column)
	if v.Unpacks(column) {
		return v.addEntries(column, []Value{x}, nil)
	}
	if v.keeps(column) {
		v.keep(column, x)
	}
	v.addDense(column, x)
	v.addTimes(column, x)
	v.noteTime(column, x)
	for _, i := range v.readers[column] {
		f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
		switch {
		case f.Sequence && x.kind == valueText:
			v.e.AddEvents(0, f, c, cells.UnsafeString(x.text))
		case f.Sequence:
			v.addEvents(i, x)
		case f.Words:
			v.addWords(i, x)
		case f.Numeric:
			c.One(v.e.Number(0, f, v.number(f, x)))
		case f.Separator != "" && x.kind == valueText:
			from := c.Several()
			v.e.AddSplit(0, i, f, c, cells.UnsafeString(x.text))
			c.Finish(f, from)
		case f.Bracketed && x.kind == valueText:
			from := c.Several()
			v.e.AddBracketed(0, i, f, c, cells.UnsafeString(x.text))
			c.Finish(f, from)
		default:
			k := v.key(f, x)
			c.One(k, f.WeightOf(k))
		}
	}
	return v.fault(column)
}

// AddList adds the values of one record, with their weights; weights nil stands for all ones.
func (v *Values) AddList(column int, items []Value, weights []float64) error {
	v.begin(column)
	if v.Unpacks(column) {
		return v.addEntries(column, items, weights)
	}
	if v.keeps(column) {
		shape := sentList
		if weights != nil {
			shape = sentWeighted
		}
		v.sent.add(column, shape, items, weights)
	}
	if weights != nil && v.DenseSize(column) > 0 {
		v.e.Fault(0, 1+column, "a dense input takes a number or a list of numbers, and this is an object")
	}
	v.addDense(column, items...)
	if age := v.ageOf(column); age != "" {
		v.e.Fault(0, 1+column, "field %q takes one time, and this is a list or an object", age)
	}
	for _, i := range v.readers[column] {
		f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
		if f.Sequence {
			if v.addEvents(i, items...); weights != nil {
				v.e.Fault(0, 1+f.Col, encode.NoWeights)
			}
			continue
		}
		if f.Words {
			if weights != nil {
				v.e.Fault(0, 1+f.Col, "field %q takes a text, and this is an object", f.Name)
			}
			v.addWords(i, items...)
			continue
		}
		if f.Numeric {
			v.e.Fault(0, 1+f.Col, "numeric field %q takes one number, and this is a list", f.Name)
			continue
		}
		v.items = v.items[:0]
		for _, x := range items {
			v.items = append(v.items, v.key(f, x))
		}
		if f.Single {
			v.checkSingle(f, weights != nil)
		}
		from := c.Several()
		v.e.AddItems(0, i, f, c, v.items, weights)
		c.Finish(f, from)
	}
	return v.fault(column)
}

// Single declares that a field never had several values or weights in training. AddList then refuses them, unless the
// field is made for lists: a client that sends {"id": 17} for it does not mean the value "id" with the weight 17.
// It must be called before Another.
func (v *Values) Single(field string) {
	for i := range v.e.Schema.Fields {
		if f := &v.e.Schema.Fields[i]; f.Name == field && !f.Unread {
			f.Single = v.kinds[f.Col] == TextColumn
		}
	}
}

// checkSingle refuses v.items unless they are one value at most, without a weight.
func (v *Values) checkSingle(f *schema.Field, weighted bool) {
	values := len(v.items) - encode.CountOf(v.items, f.Hash.Missing())
	if weighted && values > 0 {
		v.e.Fault(0, 1+f.Col, "field %q takes one value, as in training, and this is an object or has weights: send the value itself", f.Name)
	} else if values > 1 {
		v.e.Fault(0, 1+f.Col, "field %q takes one value, as in training, and this is a list of %d", f.Name, values)
	}
}

// Spellings returns other texts that programs write for a value of a column, such as a timestamp with and without a T.
// It is for who can only look texts up. Each has to be read by itself: it need not have the key of the given one.
func (v *Values) Spellings(column int, text string) (all []string) {
	normal := v.e.Schema.Normal.Value(new([]byte), []byte(text))
	if len(normal) > 0 {
		all = append(all, string(normal))
	}
	if _, err := strconv.ParseInt(string(normal), 10, 54); err == nil { // pandas turns integers with gaps into floats
		all = append(all, string(normal)+".0")
	}
	for _, i := range v.readers[column] {
		speller := v.e.Schema.Fields[i].Speller
		if speller == nil && !strings.ContainsAny(text, ".:") { // ids and words
			continue
		}
		all = append(all, spelling.Alternatives(normal)...)
		if speller != nil {
			if trained, err := speller.Spell(new([]byte), normal); err == nil {
				all = append(all, string(trained))
			}
		}
	}
	return all
}

// Unusual reports whether the last value was one that a file would get a notice for.
func (v *Values) Unusual() bool { return len(v.e.Events) > 0 }

func (v *Values) begin(column int) {
	v.records[column]++
	v.e.Faults, v.e.Events = v.e.Faults[:0], v.e.Events[:0]
}

func (v *Values) fault(column int) error {
	if len(v.e.Faults) == 0 {
		return nil
	}
	return fmt.Errorf("column %q: %s", v.Columns()[column], v.e.Faults[0].Msg)
}

// number is what a numeric field reads, NaN when there is none.
func (v *Values) number(f *schema.Field, x Value) float64 {
	n := math.NaN()
	switch x.kind {
	case valueText:
		if len(x.text) > 0 {
			n = v.e.TextNumber(0, f, x.text)
		}
	case valueInt, valueBool:
		n = float64(x.int)
	case valueUint:
		n = float64(uint64(x.int))
	case valueFloat:
		if n = x.float; math.IsInf(n, 0) {
			n = v.e.Infinite(0, f, n)
		}
	}
	if x.kind != valueText {
		n = v.e.Seconds(0, f, n)
	}
	if v.e.Schema.Normal.Absent(n) {
		return math.NaN()
	}
	return n
}

// key is what a categorical field reads.
func (v *Values) key(f *schema.Field, x Value) (k shard.Key) {
	if f.Part != "" {
		return encode.PartKey(f, v.time(f, x))
	}
	if x.kind == valueFloat {
		v.e.CheckFloatID(0, f, x.float, x.bits)
	}
	if f.Speller != nil && x.kind != valueText {
		if text, ok := x.appendText(nil); ok {
			x = Text(text)
		}
	}
	switch x.kind {
	case valueText:
		return v.e.TextKey(0, f, x.text)
	case valueInt:
		k = f.Hash.Int(x.int)
	case valueUint:
		var buf [20]byte
		k = f.Hash.Bytes(strconv.AppendUint(buf[:0], uint64(x.int), 10))
	case valueFloat:
		k = v.e.FloatKey(f, x.float, x.bits)
	case valueBool:
		k = f.Hash.String(strconv.FormatBool(x.int != 0))
	default:
		return f.Hash.Missing()
	}
	if slices.Contains(f.Absent, k) {
		return f.Hash.Missing()
	}
	return k
}
