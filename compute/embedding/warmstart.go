package embedding

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
)

// Named is a table as Successor knows it.
type Named struct {
	Name string
	// Width is that of the embedding; 0: it has none.
	Width int
}

// Column describes a column of the table.
func (n *Named) Column(name string, width int) {
	if name == model.Embedding {
		n.Width = width
	}
}

// withoutWidth is the name of the table as it is when as wide as the embedding: a field may be called x.1.
func (n Named) withoutWidth() string {
	return strings.TrimSuffix(n.Name, fmt.Sprintf(".%d", n.Width))
}

// Successor returns the place of the table that takes over the rows of another model's, -1: none does. It
// has the same name, or is the only one that differs from it by the width alone.
func Successor(of Named, tables []Named) int {
	if i := slices.IndexFunc(tables, func(t Named) bool { return t.Name == of.Name }); i >= 0 {
		return i
	}
	found := -1
	for i, t := range tables {
		if t.withoutWidth() != of.withoutWidth() {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}

// WithoutWidth is the name of a table without the number behind it.
func WithoutWidth(name string) string {
	if i := strings.LastIndexByte(name, '.'); i > 0 {
		if _, err := strconv.Atoi(name[i+1:]); err == nil {
			return name[:i]
		}
	}
	return name
}
