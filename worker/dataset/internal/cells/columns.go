package cells

import (
	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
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
	typ := ListLike(a.DataType(), values.DataType())
	data := array.NewData(typ, a.Len(), a.Data().Buffers(), []arrow.ArrayData{values.Data()}, a.NullN(), a.Data().Offset())
	return PlainArray(array.MakeFromData(data))
}

// ListLike returns the type of a list that has the layout of another list or map, and other elements.
func ListLike(list, element arrow.DataType) arrow.DataType {
	switch t := list.(type) {
	case *arrow.LargeListType:
		return arrow.LargeListOf(element)
	case *arrow.ListViewType:
		return arrow.ListViewOf(element)
	case *arrow.LargeListViewType:
		return arrow.LargeListViewOf(element)
	case *arrow.FixedSizeListType:
		return arrow.FixedSizeListOf(t.Len(), element)
	}
	return arrow.ListOf(element)
}

// Example returns the tree of a cell that a column of some type could have.
func Example(t arrow.DataType) (n spelling.Node) {
	switch t := valueType(t).(type) {
	case arrow.ListLikeType:
		return spelling.Node{Kind: spelling.Array, Items: []spelling.Node{Example(t.Elem())}}
	case *arrow.StructType:
		n.Kind = spelling.Object
		for _, f := range t.Fields() {
			member := Example(f.Type)
			member.Name = f.Name
			n.Items = append(n.Items, member)
		}
	case arrow.NestedType: // a union
		n.Kind = spelling.Object
	default:
		n.Kind = spelling.Bare
		if IsText(t) {
			n.Kind = spelling.Word
		} else if IsNumber(valueType(t).ID()) {
			n.Text = "1"
		}
	}
	return n
}

// Weighted returns the values and the weights in the elements of lists, as spelling.Node.Weighted does for one. Plain elements have no weights.
func Weighted(elements arrow.Array) (values, weights arrow.Array) {
	if pair, ok := elements.(*array.Struct); ok && pair.NumField() == 2 {
		return pair.Field(0), pair.Field(1)
	}
	return elements, nil
}

// IsText reports whether a column of this type has texts or bytes.
func IsText(t arrow.DataType) bool {
	id := valueType(t).ID()
	return arrow.IsBaseBinary(id) || id == arrow.STRING_VIEW || id == arrow.BINARY_VIEW
}

// IsNumber reports whether a type is that of numbers without a unit.
func IsNumber(id arrow.Type) bool {
	return arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id)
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
