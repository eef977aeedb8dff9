package request

import (
	"cmp"
	"io"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Answered is a request with its answer.
type Answered struct {
	*Sent
	Records int
	Scores  []float32
	Model   string // the hash of the one that scored
	Time    time.Time
}

// groupBytes is about how large the values of a row group are.
const groupBytes = 16 << 20

// AnsweredPrefix begins the names of what a logged request has besides its values.
const AnsweredPrefix = "fathom_"

// RetrievalPrefix begins those among them that a ranker may read: what the retrieval model knows of a candidate.
const RetrievalPrefix = AnsweredPrefix + "retrieval_"

// answeredFields follow the columns of the data.
var answeredFields = []arrow.Field{
	{Name: AnsweredPrefix + "time", Type: &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}},
	{Name: AnsweredPrefix + "model", Type: arrow.BinaryTypes.String},
	{Name: AnsweredPrefix + "request", Type: arrow.BinaryTypes.String, Nullable: true},
}

// scoreColumns names the columns of the predictions.
func (s *Sent) scoreColumns() (names []string) {
	if s.Head == nil || s.Head.Plain {
		return []string{AnsweredPrefix + "score"}
	}
	for _, name := range s.Head.Columns() {
		names = append(names, AnsweredPrefix+"score_"+name)
	}
	return names
}

// SentFile writes requests as a Parquet file: a row for each record, with the columns that the model
// reads. Reading them gives the same keys. It is for one goroutine.
type SentFile struct {
	columns []sentAs
	written []int // the columns that the file has
	scores  []string
	reader  *Values // of numbers
	to      *parquet.Writer
	rows    *array.RecordBuilder
	pending int64 // bytes of rows
	bytes   int64
	text    []byte
}

// sentAs says how a column is stored.
type sentAs struct {
	name      string
	kind      ColumnKind
	number    *schema.Field // a field that reads a column of numbers
	vector    *schema.Dense
	sequence  bool
	separator string // of texts with several values
}

// storedKinds returns the kinds of the columns in a file for the request. If it is irregular, all text columns are lists.
func (s *Sent) storedKinds() []ColumnKind {
	kinds, irregular := make([]ColumnKind, len(s.kinds)), s.Irregular()
	for i := range kinds {
		if kinds[i] = s.kindOf(i); kinds[i] == TextColumn && irregular {
			kinds[i] = ListColumn
		}
	}
	return kinds
}

// NewSentFile begins a file for requests like the first one. Its schema depends only on the model, and on whether the
// request is Irregular.
func NewSentFile(w io.WriteSeeker, first *Sent) *SentFile {
	e := encode.New(first.schema)
	f := &SentFile{reader: &Values{e: e}, scores: first.scoreColumns(), columns: make([]sentAs, len(first.columns))}
	var fields []arrow.Field
	answered := slices.Clone(answeredFields)
	for _, name := range f.scores {
		answered = append(answered, arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Float32})
	}
	answered = append(answered, arrow.Field{Name: AnsweredPrefix + "arm", Type: arrow.BinaryTypes.String, Nullable: true})
	for i, kind := range first.storedKinds() {
		c := sentAs{name: first.names[i], kind: kind}
		if removed := first.removed(i); removed != nil {
			c.separator = removed.Separator
		}
		for k := range first.schema.Dense {
			if in := &first.schema.Dense[k]; in.Col == i {
				c.number, c.vector = &in.Field, in
			}
		}
		for k := range first.schema.Fields {
			if of := &first.schema.Fields[k]; of.Col == i {
				c.number, c.separator, c.sequence = of, cmp.Or(c.separator, of.Separator), c.sequence || of.Sequence
			}
		}
		f.columns[i] = c
		// A model that was trained on a log may have its time as the clock. The log's own column then stands for it.
		if !slices.ContainsFunc(answered, func(own arrow.Field) bool { return own.Name == c.name }) {
			f.written = append(f.written, i)
			fields = append(fields, arrow.Field{Name: c.name, Type: c.stored(), Nullable: true})
		}
	}
	s := arrow.NewSchema(append(fields, answered...), nil)
	f.rows = array.NewRecordBuilder(memory.DefaultAllocator, s)
	f.to = parquet.NewWriter(w, s)
	return f
}

func (c *sentAs) stored() arrow.DataType {
	text := arrow.BinaryTypes.String
	switch c.kind {
	case NumberColumn:
		return arrow.PrimitiveTypes.Float64
	case VectorColumn:
		if c.vector == nil { // fields with a key, which may read ids
			return arrow.ListOf(arrow.PrimitiveTypes.Float64)
		}
		return arrow.ListOf(arrow.PrimitiveTypes.Float32)
	case ListColumn:
		if c.sequence {
			return arrow.ListOf(text)
		}
		return arrow.ListOf(arrow.StructOf(arrow.Field{Name: "value", Type: text}, arrow.Field{Name: "weight", Type: arrow.PrimitiveTypes.Float64}))
	}
	return text
}

// Fits reports whether a request belongs in the file: it has the same columns, which are read in the same way.
func (f *SentFile) Fits(s *Sent) bool {
	own := f.reader.e.Schema
	return slices.EqualFunc(f.columns, s.names, func(c sentAs, name string) bool { return c.name == name }) &&
		slices.EqualFunc(f.columns, s.storedKinds(), func(c sentAs, kind ColumnKind) bool { return c.kind == kind }) &&
		(own == s.schema || reflect.DeepEqual(own.Fields, s.schema.Fields) && reflect.DeepEqual(own.Dense, s.schema.Dense) && slices.Equal(f.scores, s.scoreColumns()))
}

// Bytes is about the size of all that was written, before it was compressed.
func (f *SentFile) Bytes() int64 { return f.bytes }

// Write adds the records of a request, which must fit.
func (f *SentFile) Write(a *Answered) error {
	for r := range a.Records {
		for k, i := range f.written {
			f.append(f.rows.Field(k), &f.columns[i], &a.columns[i], r)
		}
		rest := f.rows.Fields()[len(f.written):]
		rest[0].(*array.TimestampBuilder).Append(arrow.Timestamp(a.Time.UnixMicro()))
		rest[1].(*array.StringBuilder).Append(a.Model)
		rest[2].(*array.StringBuilder).AppendValues([]string{a.Request}, []bool{a.Request != ""})
		for k, to := range rest[len(answeredFields):][:len(f.scores)] {
			to.(*array.Float32Builder).Append(a.Scores[r*len(f.scores)+k])
		}
		rest[len(rest)-1].(*array.StringBuilder).AppendValues([]string{a.Arm}, []bool{a.Arm != ""})
	}
	f.pending += f.rowBytes(a)
	if f.pending < groupBytes {
		return nil
	}
	return f.flush()
}

// rowBytes is about what the records of a request take.
func (f *SentFile) rowBytes(a *Answered) int64 {
	return a.Sent.Bytes() + int64(a.Records)*int64(8*len(f.columns)+4*(a.schema.DenseSize+len(f.scores)-1)+len(a.Model)+len(a.Request)+16)
}

// flush writes a row group.
func (f *SentFile) flush() error {
	f.bytes, f.pending = f.bytes+f.pending, 0
	return f.to.Write(f.rows.NewRecord())
}

// Close ends the file, but not what it was written to.
func (f *SentFile) Close() error {
	if f.pending > 0 {
		if err := f.flush(); err != nil {
			return err
		}
	}
	return f.to.Close()
}

// append adds record r of a column.
func (f *SentFile) append(to array.Builder, as *sentAs, from *sentColumn, r int) {
	items, weights, shape := from.record(r)
	switch to := to.(type) {
	case *array.Float64Builder:
		f.appendNumber(to, as.number, items)
	case *array.StringBuilder:
		if len(items) > 1 { // of an extra column
			var joined []byte
			for _, x := range items {
				joined, _ = x.appendText(append(joined, ','))
			}
			items = []Value{Text(joined[1:])}
		}
		if len(items) == 0 || !f.appendText(to, items[0]) {
			to.AppendNull()
		}
	case *array.ListBuilder:
		if numbers, ok := to.ValueBuilder().(*array.Float64Builder); ok {
			to.Append(true)
			numbers.AppendValues(weights, nil)
			return
		}
		if as.kind == VectorColumn {
			to.Append(true)
			to.ValueBuilder().(*array.Float32Builder).AppendValues(f.reader.appendVector(nil, as.vector, items), nil)
			return
		}
		if as.sequence {
			f.appendEvents(to, items, as.separator, shape)
			return
		}
		if as.separator != "" && shape == sentOne && len(items) > 0 && items[0].kind == valueText {
			text := string(items[0].text)
			items = nil
			for part := range strings.SplitSeq(text, as.separator) {
				items = append(items, Text([]byte(part)))
			}
			weights = slices.Repeat([]float64{1}, len(items))
		}
		f.appendList(to, items, weights)
	}
}

func (f *SentFile) appendNumber(to *array.Float64Builder, of *schema.Field, items []Value) {
	f.reader.e.Faults = f.reader.e.Faults[:0]
	if len(items) > 0 {
		if v := f.reader.number(of, items[0]); !math.IsNaN(v) {
			to.Append(v)
			return
		}
	}
	to.AppendNull()
}

// appendText appends a value, unless it is missing.
func (f *SentFile) appendText(to *array.StringBuilder, x Value) (ok bool) {
	if f.text, ok = x.appendText(f.text[:0]); ok {
		to.Append(strings.ToValidUTF8(string(f.text), "\ufffd"))
	}
	return ok
}

// appendEvents appends those of a record. A missing value keeps its place.
func (f *SentFile) appendEvents(to *array.ListBuilder, items []Value, separator string, shape sentShape) {
	to.Append(true)
	values := to.ValueBuilder().(*array.StringBuilder)
	if shape == sentOne && len(items) > 0 && items[0].kind == valueText {
		events, _ := encode.SplitEvents(strings.ToValidUTF8(string(items[0].text), "\ufffd"), separator) // a broken list was refused
		values.AppendValues(events, nil)
		return
	}
	for _, x := range items {
		if !f.appendText(values, x) {
			values.AppendNull()
		}
	}
}

// appendList appends the values of a record but for missing ones, which are none of a list.
func (f *SentFile) appendList(to *array.ListBuilder, items []Value, weights []float64) {
	to.Append(true)
	weighted := to.ValueBuilder().(*array.StructBuilder)
	for i, x := range items {
		if f.appendText(weighted.FieldBuilder(0).(*array.StringBuilder), x) {
			weighted.Append(true)
			weighted.FieldBuilder(1).(*array.Float64Builder).Append(weights[i])
		}
	}
}
