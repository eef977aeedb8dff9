package cells

import (
	"strings"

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

// Usable reports whether a field can read a column of this type: values, lists of values, maps of values, and lists of pairs with
// a number in them.
func Usable(t arrow.DataType) bool {
	list, ok := valueType(t).(arrow.ListLikeType)
	if !ok {
		return isValue(t)
	}
	pair, ok := list.Elem().(*arrow.StructType)
	if !ok || pair.NumFields() != 2 {
		return isValue(list.Elem())
	}
	first, second := pair.Field(0).Type, pair.Field(1).Type
	return isValue(first) && isValue(second) && (isNumber(second) || isNumber(first) && IsText(second) || IsMapEntry(pair))
}

// IsMapEntry reports whether a type is the struct in which a map has a key and its value.
func IsMapEntry(t arrow.DataType) bool {
	pair, ok := t.(*arrow.StructType)
	return ok && pair.NumFields() == 2 && pair.Field(0).Name == "key" && pair.Field(1).Name == "value"
}

// KeyOfPair returns which field of a pair is its key: the one that is named so, or else the first. names may be nil.
func KeyOfPair(pair arrow.DataType, names []string) int {
	first, second := pair.(*arrow.StructType).Field(0).Name, pair.(*arrow.StructType).Field(1).Name
	if len(names) == 2 && strings.EqualFold(first, names[1]) && strings.EqualFold(second, names[0]) || first == "value" && second == "key" {
		return 1
	}
	return 0
}

// IsText reports whether a column of this type has texts or bytes.
func IsText(t arrow.DataType) bool {
	id := valueType(t).ID()
	return arrow.IsBaseBinary(id) || id == arrow.STRING_VIEW || id == arrow.BINARY_VIEW
}

func isNumber(t arrow.DataType) bool {
	id := valueType(t).ID()
	return arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id)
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
