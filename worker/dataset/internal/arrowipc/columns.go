package arrowipc

import (
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
)

// Column is a top-level field of the schema, or a field of a struct below one.
type Column struct {
	// Name is a path with dots for the field of a struct.
	Name string
	// Parent is the number of the struct or list of structs that has this field, -1 at the top.
	Parent int
	// Type is that of the field, or a list of it if the field is in a list.
	Type arrow.DataType
	// path has the number of the top-level field, then that of the field in each struct.
	path   []int
	node   *node
	inList bool
}

// Declared is Type, but with maps as such, and with what extensions are converted to.
func (c *Column) Declared(extensions bool) arrow.DataType {
	t := c.node.project(nil, extensions).result
	if c.node.typ.ID() == arrow.MAP {
		pair := t.(*arrow.ListType).Elem().(*arrow.StructType)
		t = arrow.MapOf(pair.Field(0).Type, pair.Field(1).Type)
	}
	if c.inList {
		return arrow.ListOf(t)
	}
	return t
}

// Depth returns how many structs the column is in. A Reader returns it within them, as their only field.
func (c *Column) Depth() int { return len(c.path) - 1 }

// flatten returns the columns of the top-level fields, followed by those of the fields of structs, level by level.
func flatten(fields []node) (columns []Column) {
	add := func(prefix string, parent int, path []int, nodes []node, inList bool) {
		for i := range nodes {
			c := Column{Name: prefix + nodes[i].name, Parent: parent, Type: nodes[i].project(nil, false).result, path: append(slices.Clip(path), i), node: &nodes[i], inList: inList}
			if inList {
				c.Type = arrow.ListOf(c.Type)
			}
			columns = append(columns, c)
		}
	}
	add("", -1, nil, fields, false)
	for i := 0; i < len(columns); i++ {
		n, inList := columns[i].node, columns[i].inList
		if _, list := n.typ.(arrow.ListLikeType); list && !inList && n.typ.ID() != arrow.MAP {
			n, inList = &n.children[0], true
		}
		if n.typ.ID() == arrow.STRUCT {
			add(columns[i].Name+".", i, columns[i].path, n.children, inList)
		}
	}
	return columns
}

// project returns a copy of the node that is ready to be read. Of structs, only the fields on the path are read, and
// all when it has ended. extensions says that UUIDs and 8-bit booleans are converted.
func (n node) project(path []int, extensions bool) node {
	if n.extension && !extensions {
		n.meant = nil
	}
	n.children = slices.Clone(n.children)
	var fields []arrow.Field
	for i := range n.children {
		child, rest := &n.children[i], path
		if len(path) > 0 && n.typ.ID() == arrow.STRUCT {
			if rest = path[1:]; i != path[0] {
				continue
			}
		}
		*child = child.project(rest, extensions)
		fields = append(fields, arrow.Field{Name: child.name, Type: child.result, Nullable: true})
	}
	switch t := n.typ.(type) {
	case *arrow.DictionaryType:
		n.result = &arrow.DictionaryType{IndexType: t.IndexType, ValueType: fields[0].Type}
	case *arrow.StructType:
		n.result = arrow.StructOf(fields...)
	case arrow.ListLikeType:
		n.result = cells.ListLike(t, fields[0].Type)
	case *arrow.RunEndEncodedType:
		n.result = arrow.RunEndEncodedOf(fields[0].Type, fields[1].Type)
	default:
		if n.result = t; n.meant != nil {
			n.result = n.meant
		}
	}
	return n
}
