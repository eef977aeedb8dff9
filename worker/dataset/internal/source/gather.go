package source

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// gatherer returns a column of a side table as a column of a record batch, given the table's row for each record. A record without
// a row has -1, and gets a missing value.
type gatherer func(rows []int32) arrow.Array

// The encoder hashes the entries of a dictionary once, but keeps their keys for each thread. So dictionaries have bounds.
const dictionaryEntriesMax, dictionaryBytesMax = 2 * BlockRows, 16 << 20

func (t *SideTable) newGatherer(column int) gatherer {
	plain := func(rows []int32) arrow.Array {
		return columnOf(len(rows), t.lists[column], "", func(r int) string { return t.cellOrMissing(rows[r], column) })
	}
	if t.lists[column] {
		return plain
	}
	entries := texts{offsets: []int32{0, 0}} // the first is the missing value
	codeOf, codes := map[string]int32{"": 0}, make([]int32, 1+t.Len())
	for row := range t.Len() {
		cell := t.Cell(row, column)
		code, known := codeOf[cell]
		if !known {
			if len(codeOf) == dictionaryEntriesMax || len(entries.data)+len(cell) > dictionaryBytesMax {
				return plain
			}
			code = int32(len(codeOf))
			codeOf[cell] = code
			entries.add(cells.UnsafeBytes(cell))
		}
		codes[1+row] = code
	}
	dictionary := entries.array()
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: dictionary.DataType()}
	return func(rows []int32) arrow.Array {
		picked := make([]int32, len(rows))
		for r, row := range rows {
			picked[r] = codes[1+row]
		}
		index := array.NewInt32Data(array.NewData(typ.IndexType, len(rows), int32Buffers(picked), nil, 0, 0))
		return array.NewDictionaryArray(typ, index, dictionary)
	}
}

func (t *SideTable) cellOrMissing(row int32, column int) string {
	if row < 0 {
		return ""
	}
	return t.Cell(int(row), column)
}

// int32Buffers returns the buffers of an array without nulls whose values, or whose offsets, are the numbers.
func int32Buffers(numbers []int32) []*memory.Buffer {
	return []*memory.Buffer{nil, memory.NewBufferBytes(arrow.Int32Traits.CastToBytes(numbers))}
}

// columnOf returns n cells as a column of texts or of lists. A list is written in brackets, or has the separator between its values.
func columnOf(n int, lists bool, separator string, cell func(r int) string) arrow.Array {
	var values texts
	values.reset()
	ends := []int32{0}
	for r := range n {
		text := cell(r)
		if !lists {
			values.add(cells.UnsafeBytes(text))
			continue
		}
		items, ok := encode.SplitEvents(text, separator)
		if !ok { // a text that merely begins with a bracket
			items = []string{text}
		}
		for _, item := range items {
			values.add(cells.UnsafeBytes(item))
		}
		ends = append(ends, int32(len(values.offsets)-1))
	}
	if !lists {
		return values.array()
	}
	return values.lists(ends)
}

// cellText returns what appends a text that is read like a value of a column, and nothing for a missing value. numbers says that the
// values are read as numbers, which needs more digits of a 32-bit float than a category has.
func cellText(a arrow.Array, numbers bool) func(dst []byte, r int) []byte {
	text := cells.AnyText(a)
	switch a := a.(type) {
	case *array.Dictionary:
		entry := cellText(a.Dictionary(), numbers)
		text = func(dst []byte, r int) []byte { return entry(dst, a.GetValueIndex(r)) }
	case *array.Float32:
		if numbers {
			text = func(dst []byte, r int) []byte { return strconv.AppendFloat(dst, float64(a.Value(r)), 'g', -1, 64) }
		}
	case *array.Timestamp: // with its time zone
		text = nil
	}
	return func(dst []byte, r int) []byte {
		switch {
		case a.IsNull(r):
			return dst
		case text == nil:
			return append(dst, cells.Shown(a, r)...)
		}
		return text(dst, r)
	}
}

// IsPlainList reports whether a cell is a JSON list without lists or objects in it.
func IsPlainList(cell string) bool {
	if !strings.HasPrefix(cell, "[") {
		return false
	}
	var values []any
	return json.Unmarshal([]byte(cell), &values) == nil && !slices.ContainsFunc(values, func(v any) bool {
		_, object := v.(map[string]any)
		_, list := v.([]any)
		return object || list
	})
}

// WriteCopy writes the table as a Parquet file of texts and lists of texts, which is read with the same result.
func (t *SideTable) WriteCopy(to io.Writer) (err error) {
	var w *parquet.Writer
	for lo := 0; lo < t.Len() && err == nil; lo += BlockRows {
		n := min(BlockRows, t.Len()-lo)
		var fields []arrow.Field
		var columns []arrow.Array
		for c, name := range t.Columns {
			columns = append(columns, columnOf(n, t.lists[c], "", func(r int) string { return t.Cell(lo+r, c) }))
			fields = append(fields, arrow.Field{Name: name, Type: columns[c].DataType(), Nullable: true})
		}
		batch := array.NewRecord(arrow.NewSchema(fields, nil), columns, int64(n))
		if w == nil {
			w = parquet.NewWriter(to, batch.Schema())
		}
		err = w.Write(batch)
	}
	return cmp.Or(err, w.Close())
}

// hasPlainLists reports whether a column has lists of values without weights.
func hasPlainLists(a arrow.Array) bool {
	example := cells.Example(a.DataType())
	return example.Kind == spelling.Array && !example.Items[0].Nested()
}
