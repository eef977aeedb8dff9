// Package cells reads the values in Arrow arrays, whatever their layout and type: text, dates, times and decimals.
// Arrow record batches are what every source hands to the encoder. Their memory is on Go's heap, so nobody retains or releases them.
package cells

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"unsafe"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// Records is one decoded Arrow record batch on its way to the schema.
type Records struct {
	// Rec has the label as column 0 and Schema.Columns[c] as column 1+c.
	Rec arrow.Record
	// Broken are the rows that could not even be split into columns, ascending.
	Broken []fault.Record
	// At reports where a row's column col of rec is (-1: the row itself); valid
	// until the consumer of the records returns.
	At func(row, col int) fault.InputError
	// Matches has an element for each side table that was joined to the rows.
	Matches []Matches
}

// Bad returns an error about a row's column, which is as for At.
func (r *Records) Bad(row, col int, format string, args ...any) *fault.InputError {
	where := r.At(row, col)
	where.Msg = fmt.Sprintf(format, args...)
	return &where
}

// Record returns some columns as a record batch. They need no names, because readers find them by their places.
func Record(columns []arrow.Array, rows int) arrow.Record {
	fields := make([]arrow.Field, len(columns))
	for i, c := range columns {
		fields[i] = arrow.Field{Type: c.DataType(), Nullable: true}
	}
	return array.NewRecord(arrow.NewSchema(fields, nil), columns, int64(rows))
}

// IsBroken reports whether a row is among the Broken ones.
func (r *Records) IsBroken(row int) bool {
	_, found := slices.BinarySearchFunc(r.Broken, row, func(b fault.Record, row int) int { return b.Row - row })
	return found
}

// Matches says how the keys of a record batch were found in a side table.
type Matches struct {
	// Table is the table's place in the job, and Listed counts the rows whose key it has.
	Table, Listed int
	// Unlisted are the rows with another key.
	Unlisted []int
}

// TextOf returns the access to the values of a text or binary column, nil for
// other types. What it returns aliases the column.
func TextOf(a arrow.Array) func(int) []byte {
	switch a := a.(type) {
	case *array.Binary:
		return a.Value
	case *array.LargeBinary:
		return a.Value
	case *array.FixedSizeBinary:
		return a.Value
	case *array.String:
		return func(i int) []byte { return UnsafeBytes(a.Value(i)) }
	case *array.LargeString:
		return func(i int) []byte { return UnsafeBytes(a.Value(i)) }
	case *array.StringView:
		return func(i int) []byte { return UnsafeBytes(a.Value(i)) }
	case *array.BinaryView:
		return a.Value
	}
	return nil
}

// Unsupported is the error about a column whose type cannot be read.
func Unsupported(a arrow.Array) error {
	if s, ok := a.DataType().(*arrow.StructType); ok && s.NumFields() > 0 {
		return fmt.Errorf("type %s is not supported; name one of its fields by a path, such as COLUMN.%s", s, s.Field(0).Name)
	}
	return fmt.Errorf("type %s is not supported; store text, integers, floats, bools, or dictionaries or lists of these", a.DataType())
}

// UnsafeString and UnsafeBytes reinterpret memory that nobody writes to.
func UnsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
func UnsafeBytes(s string) []byte  { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// AnyText returns what appends the text of a value in a column of any supported type but lists and dictionaries, and
// nothing for a missing one. It returns nil for other columns.
func AnyText(a arrow.Array) func(dst []byte, i int) []byte {
	text := TypedText(a)
	switch at, id := TextOf(a), a.DataType().ID(); {
	case at != nil:
		text = func(dst []byte, i int) []byte { return append(dst, at(i)...) }
	case id == arrow.NULL:
		text = func(dst []byte, _ int) []byte { return dst }
	case arrow.IsInteger(id) || id == arrow.BOOL:
		text = func(dst []byte, i int) []byte { return append(dst, a.ValueStr(i)...) }
	case arrow.IsFloating(id):
		bits := max(32, a.DataType().(arrow.FixedWidthDataType).BitWidth())
		text = func(dst []byte, i int) []byte {
			if x, err := decimal.Parse(a.ValueStr(i), bits); err == nil && !math.IsNaN(x) {
				return strconv.AppendFloat(dst, x, 'f', -1, bits)
			}
			return dst
		}
	case text == nil:
		return nil
	}
	return func(dst []byte, i int) []byte {
		if a.IsNull(i) {
			return dst
		}
		return text(dst, i)
	}
}

// Entries returns the dictionary of a column that has one, and otherwise the column.
func Entries(a arrow.Array) arrow.Array {
	if d, ok := a.(*array.Dictionary); ok {
		return d.Dictionary()
	}
	return a
}
