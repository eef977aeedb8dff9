package parquet

import (
	"slices"
	"strings"
)

// Mapped is a column of a table that can rename and drop columns without rewriting its files.
type Mapped struct {
	// Name is the one in the table. Stored are those that it may have in files, in any letter case.
	Name   string
	Stored []string
	// ID is the field id. It decides instead of Stored, unless it is 0 here or in the file.
	ID int32
	// Fields are those of a struct, or of the structs in a list.
	Fields []Mapped
}

// rename gives nodes the names that they have in the table, and leaves out those that it has dropped.
func rename(nodes []*node, mapping []Mapped) []*node {
	if len(mapping) == 0 {
		return nodes
	}
	return slices.DeleteFunc(nodes, func(n *node) bool {
		i := slices.IndexFunc(mapping, func(m Mapped) bool {
			if m.ID != 0 && n.FieldID != 0 {
				return m.ID == n.FieldID
			}
			return slices.ContainsFunc(m.Stored, func(stored string) bool { return strings.EqualFold(stored, n.Name) })
		})
		if i >= 0 {
			if _, element := n.elements(); element.isStruct() {
				element.children = rename(element.children, mapping[i].Fields)
			}
			n.Name = mapping[i].Name
		}
		return i < 0
	})
}
