package parquet

import (
	"errors"
	"fmt"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"
)

// leaf is a physical column.
type leaf struct {
	index int
	name  string
	kind  kind
	// declared is nil unless the writer meant another type than the one that is read.
	declared arrow.DataType
	// width is the bytes of a stored value, 0 for byte arrays.
	width int
	// scale and precision are of a decimal; unit of a time, as a power of 1000 per
	// second: 1 for milliseconds.
	scale, precision int32
	unit             int
	// little says that the bytes of a value are in little-endian order: the physical
	// type is an integer, or Polars wrote a 128-bit integer.
	little bool
	// unsigned is for a decimal without a sign, utc for a timestamp with a time zone, and
	// interval for bytes that are months, days and milliseconds.
	unsigned, utc, interval bool
	// defMax is the definition level of a value, repMax 1 in a list, and element the
	// definition level from which a list has an element.
	defMax, repMax, element uint8
}

// kind is how a value is understood.
type kind int

const (
	kindBool kind = iota
	kindInt
	kindUint
	kindFloat
	kindHalf
	kindText
	kindBytes
	kindUUID
	kindDecimal
	kindDate
	kindTime
	kindTimestamp
	kindInt96 // a timestamp as Impala and old Spark write it
	kindDuration
	kindInterval
	kindNull
)

// node is an element of the schema with its children.
type node struct {
	*format.SchemaElement
	def, rep int
	leaf     int
	children []*node
}

var errSchema = errors.New("the schema is malformed")

// depthMax bounds the nesting of a schema, and with it levels.
const depthMax = 100

// columnsOf returns the columns of a schema and the number of its leaves.
func columnsOf(elements []format.SchemaElement, mapping []Mapped) ([]Column, int, error) {
	if len(elements) == 0 {
		return nil, 0, errSchema
	}
	leaves, at := 0, 1
	var addChildren func(parent *node, count int32, depth int) error
	addChildren = func(parent *node, count int32, depth int) error {
		for range count {
			if at >= len(elements) || depth > depthMax {
				return errSchema
			}
			n := &node{SchemaElement: &elements[at], def: parent.def, rep: parent.rep, leaf: -1}
			at++
			switch n.RepetitionType.V {
			case format.Optional:
				n.def++
			case format.Repeated:
				n.def, n.rep = n.def+1, n.rep+1
			}
			parent.children = append(parent.children, n)
			if n.Type.Valid {
				n.leaf = leaves
				leaves++
			} else if err := addChildren(n, n.NumChildren.V, depth+1); err != nil {
				return err
			}
		}
		return nil
	}
	root := new(node)
	if err := addChildren(root, elements[0].NumChildren.V, 0); err != nil {
		return nil, 0, err
	}
	return flatten(rename(root.children, mapping)), leaves, nil
}

func (n *node) is(r format.FieldRepetitionType) bool {
	return n.RepetitionType.Valid && n.RepetitionType.V == r
}

// isList reports whether a group is marked as a list or a map.
func (n *node) isList() bool {
	_, is := n.LogicalType.Value.(*format.ListType)
	return is || n.isMap() || n.ConvertedType.Valid && n.ConvertedType.V == deprecated.List
}

// isMap reports whether a group is marked as a map.
func (n *node) isMap() bool {
	_, is := n.LogicalType.Value.(*format.MapType)
	return is || n.ConvertedType.Valid && (n.ConvertedType.V == deprecated.Map || n.ConvertedType.V == deprecated.MapKeyValue)
}

// isStruct reports whether a node is a group that is marked as nothing else, such as a list or a variant.
func (n *node) isStruct() bool { return n.leaf < 0 && n.LogicalType.Value == nil && !n.isList() }

// typeName names the type of a node for messages.
func (n *node) typeName() string {
	switch {
	case n.leaf >= 0 && n.LogicalType.Value != nil:
		return fmt.Sprintf("%s (%s)", n.LogicalType.String(), n.Type.V)
	case n.leaf >= 0:
		return n.Type.V.String()
	}
	var parts []string
	for _, c := range n.children {
		parts = append(parts, c.Name+": "+c.typeName())
	}
	name := "struct"
	if n.isList() {
		name = "list"
	}
	return name + "<" + strings.Join(parts, ", ") + ">"
}

// values returns how the values of a leaf are read, false when they cannot be.
func (n *node) values() (leaf, bool) {
	l := leaf{index: n.leaf, name: strings.Clone(n.Name), defMax: uint8(n.def), repMax: uint8(n.rep)}
	if n.leaf < 0 {
		return l, false
	}
	switch n.Type.V {
	case format.Boolean:
		l.kind, l.width = kindBool, 1
	case format.Int32:
		l.kind, l.width, l.little = kindInt, 4, true
	case format.Int64:
		l.kind, l.width, l.little = kindInt, 8, true
	case format.Int96:
		l.kind, l.width = kindInt96, 12
	case format.Float:
		l.kind, l.width = kindFloat, 4
	case format.Double:
		l.kind, l.width = kindFloat, 8
	case format.ByteArray:
		l.kind = kindBytes
	case format.FixedLenByteArray:
		l.kind, l.width = kindBytes, int(n.TypeLength.V)
		if l.width <= 0 {
			return l, false
		}
	default:
		return l, false
	}
	if n.ConvertedType.Valid {
		l.declared = narrowIntegers[n.ConvertedType.V]
	}
	if n.LogicalType.Value != nil {
		return l, n.logical(&l)
	}
	return l, !n.ConvertedType.Valid || n.converted(&l)
}

var narrowIntegers = map[deprecated.ConvertedType]arrow.DataType{
	deprecated.Int8: arrow.PrimitiveTypes.Int8, deprecated.Int16: arrow.PrimitiveTypes.Int16,
	deprecated.Uint8: arrow.PrimitiveTypes.Uint8, deprecated.Uint16: arrow.PrimitiveTypes.Uint16,
}

// logical takes in the logical type; false when the column cannot be read by it.
func (n *node) logical(l *leaf) bool {
	whole := l.kind == kindInt
	switch t := n.LogicalType.Value.(type) {
	case *format.StringType, *format.EnumType, *format.JsonType:
		l.kind = kindText
		return l.width == 0
	case *format.BsonType:
		return true
	case *format.UUIDType:
		l.kind, l.declared = kindUUID, arrow.BinaryTypes.String
		return l.width == 16
	case *format.DateType:
		l.kind = kindDate
		return whole && l.width == 4
	case *format.Float16Type:
		l.kind = kindHalf
		return l.width == 2
	case *format.NullType:
		l.kind, l.declared = kindNull, arrow.Null
		return true
	case *format.DecimalType:
		l.kind, l.scale, l.precision = kindDecimal, t.Scale, t.Precision
		return n.decimal(l)
	case *format.IntType:
		if !t.IsSigned {
			l.kind = kindUint
		}
		return whole
	case *format.TimeType:
		l.kind, l.unit = kindTime, unitOf(t.Unit)
		return whole && l.unit > 0
	case *format.TimestampType:
		l.kind, l.unit, l.utc = kindTimestamp, unitOf(t.Unit), t.IsAdjustedToUTC
		return whole && l.width == 8 && l.unit > 0
	}
	return false
}

func unitOf(u format.TimeUnit) int {
	switch u.Value.(type) {
	case *format.MilliSeconds:
		return 1
	case *format.MicroSeconds:
		return 2
	case *format.NanoSeconds:
		return 3
	}
	return 0
}

// decimal checks that a decimal can be held.
func (n *node) decimal(l *leaf) bool {
	return l.width <= 32 && l.precision > 0 && l.precision <= 76 && l.scale >= 0 && l.scale <= l.precision &&
		n.Type.V != format.Float && n.Type.V != format.Double && n.Type.V != format.Boolean && n.Type.V != format.Int96
}

// converted is logical for the types of older files.
func (n *node) converted(l *leaf) bool {
	whole := l.kind == kindInt
	switch n.ConvertedType.V {
	case deprecated.UTF8, deprecated.Enum, deprecated.Json:
		l.kind = kindText
		return l.width == 0
	case deprecated.Bson:
		return true
	case deprecated.Interval:
		l.interval = l.kind == kindBytes && l.width == 12
		return true
	case deprecated.Decimal:
		l.kind, l.scale, l.precision = kindDecimal, n.Scale.V, n.Precision.V
		return n.decimal(l)
	case deprecated.Date:
		l.kind = kindDate
		return whole && l.width == 4
	case deprecated.TimeMillis, deprecated.TimeMicros:
		l.kind, l.unit = kindTime, 1+int(n.ConvertedType.V-deprecated.TimeMillis)
		return whole
	case deprecated.TimestampMillis, deprecated.TimestampMicros:
		l.kind, l.unit = kindTimestamp, 1+int(n.ConvertedType.V-deprecated.TimestampMillis)
		return whole && l.width == 8
	case deprecated.Uint8, deprecated.Uint16, deprecated.Uint32, deprecated.Uint64:
		l.kind = kindUint
		return whole
	case deprecated.Int8, deprecated.Int16, deprecated.Int32, deprecated.Int64:
		return whole
	}
	return false
}
