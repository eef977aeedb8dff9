package request

import (
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
)

// addWords adds a record to a text field. items is its list, or its one value.
func (v *Values) addWords(field int, items ...Value) {
	var text []byte
	for _, x := range items {
		if more, ok := x.appendText(text); ok {
			text = append(more, ' ')
		}
	}
	f, c := &v.e.Schema.Fields[field], &v.e.Cols[field]
	from := c.Several()
	v.e.AddWords(0, field, f, c, cells.UnsafeString(text[:max(0, len(text)-1)]))
	c.Finish(f, from)
}

// readsWords reports whether a text field reads a column.
func (v *Values) readsWords(column int) bool {
	return slices.ContainsFunc(v.readers[column], func(i int) bool { return v.e.Schema.Fields[i].Words })
}
