package cells

import (
	"fmt"
	"math/big"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/decimal128"
	"github.com/apache/arrow/go/v17/arrow/decimal256"
)

// CopyType returns the nearest type that both Parquet and Arrow output can have, which is text if there is none.
func CopyType(t arrow.DataType) arrow.DataType { return copyType(t, false) }

func copyType(t arrow.DataType, inList bool) arrow.DataType {
	switch t := valueType(t).(type) {
	case arrow.ListLikeType:
		if inList {
			break
		}
		if m, ok := t.(*arrow.MapType); ok {
			return arrow.MapOf(copyType(m.KeyType(), true), copyType(m.ItemType(), true))
		}
		return arrow.ListOf(copyType(t.Elem(), true))
	case *arrow.StructType:
		fields := t.Fields()
		for i, f := range fields {
			fields[i] = arrow.Field{Name: f.Name, Type: copyType(f.Type, inList), Nullable: true}
		}
		if len(fields) > 0 {
			return arrow.StructOf(fields...)
		}
	case *arrow.TimestampType:
		return &arrow.TimestampType{Unit: max(t.Unit, arrow.Millisecond), TimeZone: t.TimeZone}
	case *arrow.Time32Type:
		return arrow.FixedWidthTypes.Time32ms
	case *arrow.Date32Type, *arrow.Date64Type:
		return arrow.FixedWidthTypes.Date32
	case *arrow.Float16Type:
		return arrow.PrimitiveTypes.Float32
	case *arrow.BinaryType, *arrow.LargeBinaryType, *arrow.BinaryViewType, *arrow.FixedSizeBinaryType:
		return arrow.BinaryTypes.Binary
	case arrow.DecimalType:
		most := int32(38)
		if t.ID() == arrow.DECIMAL256 {
			most = 76
		}
		if t.GetScale() >= 0 && max(1, t.GetScale()) <= t.GetPrecision() && t.GetPrecision() <= most {
			return t
		}
	default:
		if id := t.ID(); arrow.IsInteger(id) || arrow.IsFloating(id) || id == arrow.BOOL || id == arrow.TIME64 || id == arrow.DURATION {
			return t
		}
	}
	return arrow.BinaryTypes.String
}

// CommonType returns a CopyType that holds the values of two others.
func CommonType(a, b arrow.DataType) arrow.DataType {
	switch {
	case arrow.TypeEqual(a, b):
		return a
	case arrow.IsSignedInteger(a.ID()) && arrow.IsSignedInteger(b.ID()):
		return arrow.PrimitiveTypes.Int64
	case arrow.IsFloating(a.ID()) && arrow.IsFloating(b.ID()):
		return arrow.PrimitiveTypes.Float64
	}
	return arrow.BinaryTypes.String
}

// Copy appends a value to a column of its CopyType or a CommonType, and returns about how many bytes it takes. The value may
// also be text, as partition values are.
func Copy(to array.Builder, a arrow.Array, r int) (size int, err error) {
	if a.IsNull(r) || a.DataType().ID() == arrow.NULL {
		to.AppendNull()
		return 0, nil
	}
	if d, ok := a.(*array.Dictionary); ok {
		return Copy(to, d.Dictionary(), d.GetValueIndex(r))
	}
	switch to := to.(type) {
	case *array.StringBuilder:
		text := Shown(a, r)
		if text == "" && a.DataType().ID() == arrow.BINARY { // the empty cell of a text file
			to.AppendNull()
		} else {
			to.Append(text)
		}
		return len(text), nil
	case *array.BinaryBuilder:
		if at := TextOf(a); at != nil {
			to.Append(at(r))
			return len(at(r)), nil
		}
	case array.ListLikeBuilder:
		list := a.(array.ListLike)
		to.Append(true)
		for lo, hi := list.ValueOffsets(r); lo < hi && err == nil; lo++ {
			var n int
			n, err = Copy(to.ValueBuilder(), list.ListValues(), int(lo))
			size += n
		}
		return size, err
	case *array.StructBuilder:
		to.Append(true)
		for i := 0; i < to.NumField() && err == nil; i++ {
			var n int
			n, err = Copy(to.FieldBuilder(i), a.(*array.Struct).Field(i), r)
			size += n
		}
		return size, err
	default:
		if copyTime(to, a, r) || copyNumber(to, Shown(a, r)) {
			return 8, nil
		}
	}
	return 0, fmt.Errorf("%q is not of the column's type, %s", Shown(a, r), to.Type())
}

// copyTime reports whether both columns are of times.
func copyTime(to array.Builder, a arrow.Array, r int) bool {
	at, perSecond := ticks(a)
	if at == nil {
		return false
	}
	v := at(r)
	if t, ok := to.Type().(arrow.TemporalWithUnit); ok {
		want := perSecondOf(t.TimeUnit())
		v = floorDiv(v, max(1, perSecond/want)) * max(1, want/perSecond)
	}
	switch to := to.(type) {
	case *array.Date32Builder:
		to.Append(arrow.Date32(floorDiv(v, 24*60*60*perSecond)))
	case *array.Time32Builder:
		to.Append(arrow.Time32(v))
	case *array.Time64Builder:
		to.Append(arrow.Time64(v))
	case *array.TimestampBuilder:
		to.Append(arrow.Timestamp(v))
	case *array.DurationBuilder:
		to.Append(arrow.Duration(v))
	default:
		return false
	}
	return true
}

// copyNumber reports whether a text fits the column. Arrow's own parser of decimals rounds.
func copyNumber(to array.Builder, text string) bool {
	t, ok := to.Type().(arrow.DecimalType)
	if !ok {
		return to.AppendValueFromString(text) == nil
	}
	x, ok := new(big.Rat).SetString(text)
	scale, _ := new(big.Rat).SetString(fmt.Sprint("1e", t.GetScale()))
	if !ok || !x.Mul(x, scale).IsInt() || x.Num().BitLen() >= t.(arrow.FixedWidthDataType).BitWidth() {
		return false
	}
	if narrow, ok := to.(*array.Decimal128Builder); ok {
		narrow.Append(decimal128.FromBigInt(x.Num()))
	} else {
		to.(*array.Decimal256Builder).Append(decimal256.FromBigInt(x.Num()))
	}
	return true
}
