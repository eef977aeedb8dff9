package cells

import (
	"fmt"
	"sort"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/bitutil"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

// PlainArray returns a column in one of the layouts that the encoder reads. Layouts
// whose nulls are not in a bitmap of their own would be read as if they held values:
//
//   - a column of type null becomes a column of null floats;
//   - the nulls of structs in a list go down to the fields of the struct;
//   - runs become a dictionary, and list views become lists.
//
// The result holds memory of a.
func PlainArray(a arrow.Array) (arrow.Array, error) {
	switch a := a.(type) {
	case *array.Null:
		return array.MakeArrayOfNull(memory.DefaultAllocator, arrow.PrimitiveTypes.Float64, a.Len()), nil
	case *array.RunEndEncoded:
		return plainRuns(a)
	case array.ListLike:
		return plainList(a)
	}
	return a, nil
}

// plainRuns numbers the runs, so that their values are a dictionary.
func plainRuns(a *array.RunEndEncoded) (arrow.Array, error) {
	values, err := PlainArray(a.Values())
	if err != nil {
		return nil, err
	}
	if _, ok := values.(*array.Dictionary); ok {
		return nil, fmt.Errorf("type %s is not supported", a.DataType())
	}
	b := array.NewInt32Builder(memory.DefaultAllocator)
	b.Reserve(a.Len())
	for r, run := 0, a.GetPhysicalOffset(); r < a.Len(); run++ {
		for end := runEnd(a, run); r < end; r++ {
			b.UnsafeAppend(int32(run))
		}
	}
	index := b.NewArray()
	return array.NewDictionaryArray(&arrow.DictionaryType{IndexType: index.DataType(), ValueType: values.DataType()}, index, values), nil
}

// runEnd returns the row of a after the last one of a run.
func runEnd(a *array.RunEndEncoded, run int) int {
	return sort.Search(a.Len(), func(r int) bool { return a.GetPhysicalIndex(r) > run })
}

// plainList returns a list whose elements are plain and in the order of the rows.
func plainList(l array.ListLike) (arrow.Array, error) {
	child := l.ListValues()
	switch l.(type) {
	case *array.ListView, *array.LargeListView:
		return gatherList(l)
	}
	values, err := plainElements(child)
	if err != nil {
		return nil, err
	}
	if values == child {
		return l, nil
	}
	offsets := make([]int64, l.Len()+1)
	for r := range l.Len() {
		offsets[r], offsets[r+1] = l.ValueOffsets(r)
	}
	return listArray(l, offsets, values), nil
}

// plainElements is PlainArray for the elements of a list, which may be structs.
func plainElements(a arrow.Array) (arrow.Array, error) {
	s, ok := a.(*array.Struct)
	if !ok {
		return PlainArray(a)
	}
	fields := make([]arrow.Array, s.NumField())
	names := make([]string, len(fields))
	changed := false
	for i := range fields {
		f, err := PlainArray(s.Field(i))
		if err != nil {
			return nil, err
		}
		if s.NullN() > 0 {
			f = withNullsOf(f, s)
		}
		fields[i], names[i] = f, s.DataType().(*arrow.StructType).Field(i).Name
		changed = changed || f != s.Field(i)
	}
	if !changed {
		return a, nil
	}
	return array.NewStructArray(fields, names)
}

// withNullsOf returns a with the nulls of s added to its own.
func withNullsOf(a arrow.Array, s *array.Struct) arrow.Array {
	n, d := int64(a.Len()), a.Data()
	both := make([]byte, bitutil.BytesForBits(int64(d.Offset())+n))
	for r := range a.Len() { // bitutil.BitmapAnd of Arrow 17 loses the last byte of some ranges
		bitutil.SetBitTo(both, d.Offset()+r, a.IsValid(r) && s.IsValid(r))
	}
	buffers := append([]*memory.Buffer{memory.NewBufferBytes(both)}, d.Buffers()[1:]...)
	dictionary, _ := d.Dictionary().(*array.Data) // nil if it has none
	data := array.NewDataWithDictionary(d.DataType(), d.Len(), buffers, array.UnknownNullCount, d.Offset(), dictionary)
	if len(d.Children()) > 0 {
		data = array.NewData(d.DataType(), d.Len(), buffers, d.Children(), array.UnknownNullCount, d.Offset())
	}
	return array.MakeFromData(data)
}

// gatherList copies the elements of a list view in the order of its rows.
func gatherList(l array.ListLike) (arrow.Array, error) {
	offsets := make([]int64, l.Len()+1)
	parts := []arrow.Array{array.NewSlice(l.ListValues(), 0, 0)}
	for r := range l.Len() {
		offsets[r+1] = offsets[r]
		if lo, hi := l.ValueOffsets(r); l.IsValid(r) && hi > lo {
			parts = append(parts, array.NewSlice(l.ListValues(), lo, hi))
			offsets[r+1] += hi - lo
		}
	}
	all, err := array.Concatenate(parts, memory.DefaultAllocator)
	if err != nil {
		return nil, err
	}
	values, err := plainElements(all)
	if err != nil {
		return nil, err
	}
	return listArray(l, offsets, values), nil
}

// listArray makes a list with the nulls of l.
func listArray(l arrow.Array, offsets []int64, values arrow.Array) arrow.Array {
	valid := make([]byte, bitutil.BytesForBits(int64(l.Len())))
	for r := range l.Len() {
		bitutil.SetBitTo(valid, r, l.IsValid(r))
	}
	buffers := []*memory.Buffer{memory.NewBufferBytes(valid), memory.NewBufferBytes(arrow.Int64Traits.CastToBytes(offsets))}
	data := array.NewData(arrow.LargeListOf(values.DataType()), l.Len(), buffers, []arrow.ArrayData{values.Data()}, l.NullN(), 0)
	return array.MakeFromData(data)
}

// StoredType returns the type of a column's values: whether they come as a dictionary is
// a matter of the file's layout, and may change within it.
func StoredType(t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *arrow.DictionaryType:
		return StoredType(t.ValueType)
	case *arrow.ListType:
		return arrow.ListOf(StoredType(t.Elem()))
	case *arrow.StructType:
		fields := t.Fields()
		for i := range fields {
			fields[i].Type = StoredType(fields[i].Type)
		}
		return arrow.StructOf(fields...)
	}
	return t
}
