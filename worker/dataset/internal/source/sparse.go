package source

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// sparseDialect is libsvm and libffm: a label and a list of features, separated
// by spaces or tabs. Every column of the record batch is a list of {feature,
// value} pairs.
type sparseDialect struct {
	// fields is for libffm: fields[n] is the column of field number n, -1 for
	// none. nil for libsvm.
	fields []int
	// ranges is for libsvm: the indices of each column.
	ranges []indexRange
	syn    syntax
	of     *schema.Schema // which may not need labels
	// query is the column that has the qid as text, or -1.
	query int
	// seen says which columns had a feature in any line decoded.
	seen []atomic.Bool
}

// indexRange is a range of libsvm feature indices, both ends inclusive.
type indexRange struct{ lo, hi uint64 }

// svmLine and ffmLine match a record; those of libsvm are to be tried first.
var (
	svmLine = regexp.MustCompile(`^[-+0-9.eE]+(\s+qid:\d+)?(\s+\d+:[^\s:]+)+\s*(#.*)?$`)
	ffmLine = regexp.MustCompile(`^[-+0-9.eE]+(\s+qid:\d+)?(\s+\d+:[^\s:]+(:[^\s:]+)?)+\s*(#.*)?$`)
)

// fieldNumberMax bounds the field numbers of libffm files that a job may name.
const fieldNumberMax = 1 << 20

func (s *sparseDialect) syntax() *syntax { return &s.syn }
func (s *sparseDialect) decoder() lineDecoder {
	return &sparseDecoder{d: s, columns: make([]pairs, len(s.seen))}
}
func (s *sparseDialect) columns() []string { return nil }

var pairList = arrow.ListOf(arrow.StructOf(
	arrow.Field{Name: "feature", Type: arrow.BinaryTypes.Binary},
	arrow.Field{Name: "value", Type: arrow.PrimitiveTypes.Float64},
))

// newSparseDialect maps the columns of the schema to field numbers (libffm) or
// index ranges (libsvm).
func newSparseDialect(format string, s *schema.Schema) (*sparseDialect, error) {
	normal := s.Rules >= job.RulesNormal
	d := &sparseDialect{of: s, query: -1, seen: make([]atomic.Bool, len(s.Columns)), syn: syntax{delim: ' ', normal: normal, comments: normal}}
	for c, name := range s.Columns {
		if s.Group != nil && name == s.Group.Column {
			d.query = c
			d.ranges = append(d.ranges, indexRange{lo: 1}) // no feature is in it
			continue
		}
		if format == "libsvm" {
			r, err := parseRange(name, slices.ContainsFunc(s.Fields, func(f schema.Field) bool { return f.Column == name && f.Name != name }))
			if err != nil {
				return nil, err
			}
			d.ranges = append(d.ranges, r)
			continue
		}
		n, err := strconv.ParseUint(name, 10, 32)
		if err != nil || n >= fieldNumberMax {
			return nil, &fault.InputError{Msg: fmt.Sprintf("column %q is not the number of a libffm field (0 to %d)", name, fieldNumberMax-1)}
		}
		for uint64(len(d.fields)) <= n {
			d.fields = append(d.fields, -1)
		}
		d.fields[n] = c
	}
	return d, nil
}

// parseRange parses "lo-hi", "i" or "*". Another text means all indices when
// it is only a field's name, and is an error when it was given as a column.
func parseRange(text string, given bool) (indexRange, error) {
	lo, hi, ranged := strings.Cut(text, "-")
	if !ranged {
		hi = lo
	}
	a, errLo := strconv.ParseUint(lo, 10, 64)
	b, errHi := strconv.ParseUint(hi, 10, 64)
	switch {
	case errLo == nil && errHi == nil && a <= b:
		return indexRange{a, b}, nil
	case text == "*" || !given:
		return indexRange{0, math.MaxUint64}, nil
	}
	return indexRange{}, &fault.InputError{Msg: fmt.Sprintf(`column %q is not a range of libsvm indices, want "lo-hi", "i" or "*"`, text)}
}

// ColumnRead returns one name for all ways to write the column of a field, which differ for libsvm only.
func ColumnRead(format string, f *schema.Field) string {
	r, err := parseRange(f.Column, false)
	switch {
	case format != job.FormatLibSVM || err != nil:
		return f.Column
	case r.hi == math.MaxUint64:
		return fmt.Sprintf("from %d on", r.lo)
	}
	return fmt.Sprintf("%d to %d", r.lo, r.hi)
}

// Covers returns a function that reports whether the column of a field has a libsvm index, or a field number of libffm.
func Covers(column string) func(number uint64) bool {
	r, err := parseRange(column, false)
	return func(number uint64) bool { return err == nil && r.lo <= number && number <= r.hi }
}

// pairs collects a column of lists of pairs.
type pairs struct {
	ends     []int32 // with a leading 0, as Arrow has it
	features texts
	values   []float64
}

// sparseDecoder is the lineDecoder of libsvm and libffm.
type sparseDecoder struct {
	d       *sparseDialect
	label   texts
	queries texts
	columns []pairs
	rows    int
}

// reset implements lineDecoder.
func (s *sparseDecoder) reset() {
	s.rows = 0
	s.label.reset()
	s.queries.reset()
	for i := range s.columns {
		p := &s.columns[i]
		p.ends = append(p.ends[:0], 0)
		p.features.reset()
		p.values = p.values[:0]
	}
}

// add implements lineDecoder.
func (s *sparseDecoder) add(record []byte) (col int, msg string) {
	s.rows++
	label, rest := s.d.cutLabel(record)
	s.label.add(label)
	var query []byte
	for msg == "" {
		var t []byte
		if t, rest = token(rest); t == nil || t[0] == '#' {
			break
		}
		if s.d.syn.normal && bytes.HasPrefix(t, []byte("qid:")) {
			query = t[len("qid:"):]
			continue
		}
		msg = s.addFeature(cells.UnsafeString(t))
	}
	if s.d.query >= 0 {
		s.queries.add(query)
	}
	for i := range s.columns {
		p := &s.columns[i]
		p.ends = append(p.ends, int32(len(p.values)))
	}
	return -1, msg // the column of the record batch does not say where on the line a feature is
}

// cutLabel cuts the label off a line. Where labels are not needed, a line may begin with
// its first feature, which has a colon.
func (s *sparseDialect) cutLabel(record []byte) (label, rest []byte) {
	label, rest = token(record)
	if s.of.Scoring && bytes.IndexByte(label, ':') >= 0 {
		return nil, record
	}
	return label, rest
}

// addFeature decodes one feature, or says what is wrong with it.
func (s *sparseDecoder) addFeature(t string) (msg string) {
	if s.d.fields != nil {
		number, rest, ok1 := strings.Cut(t, ":")
		feature, value, ok2 := strings.Cut(rest, ":")
		n, err := strconv.ParseUint(number, 10, 32)
		v, finite := parseValue(value)
		if !ok1 || !ok2 || err != nil || feature == "" || !finite {
			return fmt.Sprintf("%s is not field:feature:value with a field number and a finite value", fault.Clip(strings.Clone(t)))
		}
		if n < uint64(len(s.d.fields)) && s.d.fields[n] >= 0 {
			s.columns[s.d.fields[n]].add(cells.UnsafeBytes(feature), v)
		}
		return ""
	}
	index, value, ok := strings.Cut(t, ":")
	n, err := strconv.ParseUint(index, 10, 64)
	v, finite := parseValue(value)
	if !ok || err != nil || !finite {
		return fmt.Sprintf("%s is not index:value with an integer index and a finite value", fault.Clip(strings.Clone(t)))
	}
	for c, r := range s.d.ranges {
		if r.lo <= n && n <= r.hi {
			s.columns[c].add(cells.UnsafeBytes(index), v)
		}
	}
	return ""
}

func (p *pairs) add(feature []byte, v float64) {
	p.features.add(feature)
	p.values = append(p.values, v)
}

// array returns the column as an Arrow array over its memory.
func (p *pairs) array() arrow.Array {
	n := len(p.values)
	values := array.NewData(arrow.PrimitiveTypes.Float64, n,
		[]*memory.Buffer{nil, memory.NewBufferBytes(arrow.Float64Traits.CastToBytes(p.values))}, nil, 0, 0)
	pair := array.NewData(pairList.Elem(), n, []*memory.Buffer{nil}, []arrow.ArrayData{p.features.array().Data(), values}, 0, 0)
	return array.NewListData(array.NewData(pairList, len(p.ends)-1, int32Buffers(p.ends), []arrow.ArrayData{pair}, 0, 0))
}

// parseValue parses the value of a feature, which must fit a 32-bit float.
func parseValue(text string) (v float64, ok bool) {
	if text == "1" {
		return 1, true
	}
	v, err := decimal.Declared(text, 64)
	narrow := float64(float32(v))
	return v, err == nil && !math.IsInf(narrow, 0) && !math.IsNaN(narrow)
}

// token cuts the first word off a line; it is nil at the end.
func token(b []byte) (word, rest []byte) {
	i := 0
	for i < len(b) && (b[i] == ' ' || b[i] == '\t') {
		i++
	}
	b = b[i:]
	if len(b) == 0 {
		return nil, nil
	}
	n := 1
	for n < len(b) && b[n] != ' ' && b[n] != '\t' {
		n++
	}
	return b[:n], b[n:]
}

// finish implements lineDecoder.
func (s *sparseDecoder) finish() *cells.Records {
	columns := []arrow.Array{s.label.array()}
	for i := range s.columns {
		if len(s.columns[i].values) > 0 || i == s.d.query && len(s.queries.data) > 0 {
			s.d.seen[i].Store(true)
		}
		if i == s.d.query {
			columns = append(columns, s.queries.array())
			continue
		}
		columns = append(columns, s.columns[i].array())
	}
	return &cells.Records{Rec: cells.Record(columns, s.rows)}
}

// offset implements lineDecoder: the label is in front, and features may be
// anywhere behind it.
func (s *sparseDecoder) offset(record []byte, col int) int {
	word, rest := s.d.cutLabel(record)
	if col > 0 {
		if w, after := token(rest); w != nil {
			return len(record) - len(after) - len(w)
		}
	}
	return len(record) - len(rest) - len(word)
}

// openSparse opens a libsvm or libffm file.
func openSparse(f File, of job.Data, s *schema.Schema) (Source, error) {
	d, err := newSparseDialect(of.Format, s)
	if err != nil {
		return nil, err
	}
	in, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if of.Scored != nil {
		labelled, err := StartsWithLabel(f)
		if err != nil {
			return nil, err
		}
		if !labelled { // a record without features is then an empty line
			d.syn.recordMark = '\n'
		}
	}
	t := &textFile{File: f, dialect: d, line: 1}
	if t.start, err = textStart(in, &t.File); err == nil && d.syn.normal {
		d.syn.returns, err = endsInReturns(in, t.start)
	}
	return t, err
}

// FieldNumbers marks those of a libffm file. It stops at more than a job can have.
func FieldNumbers(ctx context.Context, f File, seen map[int]bool) error {
	return EachFeature(ctx, f, math.MaxInt, func(feature string) bool {
		number, _, _ := strings.Cut(feature, ":")
		if n, err := strconv.Atoi(number); err == nil {
			seen[n] = true
		}
		return len(seen) <= job.FieldsMax
	})
}

// EachFeature yields the words with a colon in up to so many lines of a libsvm or libffm file. A word is valid only during the call.
func EachFeature(ctx context.Context, f File, lines int, yield func(feature string) bool) error {
	in, err := f.Open()
	if err != nil {
		return err
	}
	defer in.Close() // read only
	t := &textFile{File: f, dialect: &sparseDialect{syn: syntax{delim: ' ', normal: true, comments: true}}}
	if t.dialect.syntax().returns, err = endsInReturns(in, 0); err != nil {
		return err
	}
	for w := t.walk(in, 0, 1); ctx.Err() == nil && lines > 0; lines-- {
		record, err := w.nextRecord()
		if err != nil || record == nil {
			return err
		}
		for word, rest := token(record); word != nil && word[0] != '#'; word, rest = token(rest) {
			if bytes.IndexByte(word, ':') >= 0 && !yield(cells.UnsafeString(word)) {
				return nil
			}
		}
	}
	return context.Cause(ctx)
}

// StartsWithLabel reports whether the first word of a file is a label: a feature has
// a colon.
func StartsWithLabel(f File) (bool, error) {
	in, err := f.Open()
	if err != nil {
		return false, err
	}
	defer in.Close() // read only
	start, err := textStart(in, &f)
	if err != nil {
		return false, err
	}
	head, err := readUpTo(in, start, headBytes)
	if err != nil {
		return false, err
	}
	words := bytes.Fields(head)
	return len(words) == 0 || !bytes.ContainsRune(words[0], ':'), nil
}

// Seen reports for the label and every column whether a decoded line of the sources has it, or a header.
func Seen(sources []Source, s *schema.Schema) []bool {
	seen := make([]bool, 1+len(s.Columns))
	for c, name := range append([]string{s.Label}, s.Columns...) {
		seen[c] = slices.ContainsFunc(sources, func(src Source) bool {
			if j := jsonOf(src); j != nil {
				return j.has(name)
			}
			if t, ok := src.(*textFile); ok && c > 0 {
				if d, ok := t.dialect.(*sparseDialect); ok {
					return d.seen[c-1].Load()
				}
			}
			return true
		})
	}
	return seen
}

// CheckColumns refuses columns that Seen has found in no line: sparse files have
// no header that a wrong number could be held against. first is the first file.
func CheckColumns(split string, seen []bool, first Source, s *schema.Schema) error {
	for c, name := range append([]string{s.Label}, s.Columns...) {
		if seen[c] || s.Tolerance == schema.AnyFormat && s.MayLack(name) {
			continue
		}
		if j := jsonOf(first); j != nil {
			return &fault.InputError{Msg: "data." + split + ": " + j.lacks(name)}
		}
		return &fault.InputError{Msg: fmt.Sprintf("no line of data.%s has a feature for column %q", split, name)}
	}
	return nil
}
