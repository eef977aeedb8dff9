package parquet

import (
	"cmp"
	"encoding/base64"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// Column is a top-level field of the schema, or a field of a struct below one.
type Column struct {
	// Name is a path with dots for the field of a struct.
	Name string
	// Parent is the number of the struct or list of structs that has this field, -1 at the top.
	Parent int
	// Unsupported names the type when the column cannot be read.
	Unsupported string
	// leaves are the physical columns: one, or two for a list of pairs.
	leaves      []leaf
	list, isMap bool
}

// flatten returns the columns of the top-level fields, followed by those of the fields of structs, level by level.
// The field of a struct in a list is a list itself.
func flatten(top []*node) []Column {
	type place struct {
		node     *node
		repeated *node // of the list that the node is in
	}
	var columns []Column
	var places []place
	for _, n := range top {
		columns, places = append(columns, Column{Name: n.Name, Parent: -1}), append(places, place{node: n})
	}
	for i := 0; i < len(columns); i++ {
		n := places[i].node
		repeated, element := n.elements()
		own := repeated != nil
		if !own {
			repeated = places[i].repeated
		}
		nodes := []*node{element}
		if own && len(element.children) == 2 {
			nodes = element.children
		}
		columns[i].isMap = n.isMap()
		if !columns[i].read(nodes, repeated) {
			columns[i].Unsupported = n.typeName()
		}
		if element.isStruct() && !n.isMap() && (repeated == nil || repeated.rep == 1) {
			for _, child := range element.children {
				columns, places = append(columns, Column{Name: columns[i].Name + "." + child.Name, Parent: i}), append(places, place{child, repeated})
			}
		}
	}
	return columns
}

// elements returns the repeated node of a list and its element; of another field nil and the field.
func (n *node) elements() (repeated, element *node) {
	switch {
	case n.is(format.Repeated):
		return n, n
	case !n.isList() || len(n.children) != 1 || !n.children[0].is(format.Repeated):
		return nil, n
	}
	repeated = n.children[0]
	// Lists of two levels have the element itself as the repeated node.
	if len(repeated.children) == 1 && repeated.Name != "array" && repeated.Name != n.Name+"_tuple" {
		return repeated, repeated.children[0]
	}
	return repeated, repeated
}

// read takes nodes as the leaves of the column, and reports whether they can be read.
func (c *Column) read(nodes []*node, repeated *node) bool {
	c.list = repeated != nil
	for _, n := range nodes {
		l, ok := n.values()
		if !ok || n.rep > 1 || c.list != (n.rep == 1) {
			c.leaves = nil
			return false
		}
		if c.list {
			l.element = uint8(repeated.def)
		}
		c.leaves = append(c.leaves, l)
	}
	return true
}

// Type returns the type of what is read of the column, nil if it cannot be read.
func (c *Column) Type() arrow.DataType { return c.typeBy((*leaf).arrowType) }

// Declared is Type as the writer meant it, with maps, narrow integers and time zones.
func (c *Column) Declared() arrow.DataType {
	declared := func(l *leaf) arrow.DataType { return cmp.Or(l.declared, l.arrowType()) }
	if c.isMap && len(c.leaves) == 2 {
		return arrow.MapOf(declared(&c.leaves[0]), declared(&c.leaves[1]))
	}
	return c.typeBy(declared)
}

func (c *Column) typeBy(of func(*leaf) arrow.DataType) arrow.DataType {
	if len(c.leaves) == 0 {
		return nil
	}
	t := of(&c.leaves[0])
	if len(c.leaves) == 2 {
		t = arrow.StructOf(arrow.Field{Name: c.leaves[0].name, Type: t}, arrow.Field{Name: c.leaves[1].name, Type: of(&c.leaves[1])})
	}
	if c.list {
		return arrow.ListOf(t)
	}
	return t
}

// UseWriterTypes makes readers return durations and 128-bit integers as such. Parquet has no types for them: DuckDB
// stores intervals, and pyarrow and Polars store plain values and put their Arrow schema into the footer.
func (f *File) UseWriterTypes() {
	var meant []arrow.DataType
	// Like other readers, go by the Parquet schema alone if the other one is not understood or is that of another table.
	if message, err := base64.StdEncoding.DecodeString(f.arrowSchema); err == nil {
		meant = arrowipc.LeafTypes(message)
	}
	f.arrowSchema = ""
	for _, c := range f.Columns {
		for i := range c.leaves {
			l := &c.leaves[i]
			if l.interval {
				l.kind = kindInterval
			}
			if len(meant) != f.leaves {
				continue
			}
			switch t := meant[l.index].(type) {
			case *arrow.TimestampType:
				if l.kind == kindInt96 {
					l.declared = t
				} else if l.kind == kindTimestamp {
					l.declared = &arrow.TimestampType{Unit: arrow.TimeUnit(l.unit), TimeZone: t.TimeZone}
				}
			case *arrow.DurationType:
				if l.kind == kindInt && l.width == 8 {
					l.kind, l.unit = kindDuration, int(t.Unit)
				}
			case *arrow.Decimal256Type:
				if l.kind == kindBytes && l.width == 16 {
					l.kind, l.precision, l.little, l.unsigned = kindDecimal, t.Precision, true, t == arrowipc.Uint128
				}
			}
		}
	}
}
