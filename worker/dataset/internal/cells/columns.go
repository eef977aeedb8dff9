package cells

import (
	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
)

// Member returns what lies within depth structs of one field each, as a plain column. It is null where any of the
// structs is, and a list if one of them is in a list.
func Member(a arrow.Array, depth int) (arrow.Array, error) {
	if depth == 0 {
		return PlainArray(a)
	}
	if s, ok := a.(*array.Struct); ok {
		member, err := Member(s.Field(0), depth-1)
		if err != nil || s.NullN() == 0 {
			return member, err
		}
		return withNullsOf(member, s), nil
	}
	l := a.(array.ListLike)
	values, err := Member(l.ListValues(), depth)
	if err != nil {
		return nil, err
	}
	typ := arrow.DataType(arrow.ListOf(values.DataType()))
	switch t := a.DataType().(type) {
	case *arrow.LargeListType:
		typ = arrow.LargeListOf(values.DataType())
	case *arrow.ListViewType:
		typ = arrow.ListViewOf(values.DataType())
	case *arrow.LargeListViewType:
		typ = arrow.LargeListViewOf(values.DataType())
	case *arrow.FixedSizeListType:
		typ = arrow.FixedSizeListOf(t.Len(), values.DataType())
	}
	data := array.NewData(typ, a.Len(), a.Data().Buffers(), []arrow.ArrayData{values.Data()}, a.NullN(), a.Data().Offset())
	return PlainArray(array.MakeFromData(data))
}

// Usable reports whether a field can read a column of this type: values, lists of values, or maps and lists of pairs
// whose second part is a number.
func Usable(t arrow.DataType) bool {
	list, ok := valueType(t).(arrow.ListLikeType)
	if !ok {
		return isValue(t)
	}
	pair, ok := list.Elem().(*arrow.StructType)
	if !ok || pair.NumFields() != 2 {
		return isValue(list.Elem())
	}
	weight := valueType(pair.Field(1).Type).ID()
	return isValue(pair.Field(0).Type) && (arrow.IsInteger(weight) || arrow.IsFloating(weight) || arrow.IsDecimal(weight))
}

func isValue(t arrow.DataType) bool {
	_, nested := valueType(t).(arrow.NestedType)
	return !nested
}

// valueType returns the type of the values of a dictionary or of runs, and any other type as it is.
func valueType(t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *arrow.DictionaryType:
		return t.ValueType
	case *arrow.RunEndEncodedType:
		return t.Encoded()
	}
	return t
}
