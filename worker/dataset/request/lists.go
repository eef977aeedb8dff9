package request

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// printedBytesMax limits a list in one text, whose items take many times as much memory.
const printedBytesMax = 1 << 20

// AddElement is Add for an element of a tensor. Python's clients send an array of lists of different lengths as one text
// for each list, such as ['a', 'b'], which a field with a separator would otherwise take for one value.
func (v *Values) AddElement(column int, x Value) error {
	if v.kinds[column] != ListColumn || len(x.text) < 2 || x.text[0] != '[' || !v.takesPrintedLists(column) {
		return v.Add(column, x)
	}
	if bytes.HasPrefix(x.text, []byte("[b'")) {
		return fmt.Errorf("column %q: lists of different lengths must have str, not bytes: decode them, or pad the lists with empty strings", v.names[column])
	}
	if len(x.text) > printedBytesMax {
		return fmt.Errorf("column %q: a list in one text has at most %d bytes", v.names[column], printedBytesMax)
	}
	split := func(i int) bool {
		separator := v.e.Schema.Fields[i].Separator
		return separator != "" && bytes.Contains(x.text, []byte(separator))
	}
	quoted, numbers := strings.IndexByte(`'"`, x.text[1]) >= 0, strings.IndexByte("]-0123456789", x.text[1]) >= 0
	if items, ok := itemsOf(x); ok && (quoted || numbers) && !slices.ContainsFunc(v.readers[column], split) {
		return v.AddList(column, items, nil)
	}
	return v.Add(column, x)
}

// takesPrintedLists is false if a field splits at what such a text has between its items: training may have had these very texts.
func (v *Values) takesPrintedLists(column int) bool {
	return !slices.ContainsFunc(v.readers[column], func(i int) bool { return strings.ContainsAny(v.e.Schema.Fields[i].Separator, ", ") })
}

// keep notes a value for the log. A list in one text is noted as a list, if that is how it is read.
func (v *Values) keep(column int, x Value) {
	if slices.ContainsFunc(v.readers[column], func(i int) bool { return v.e.Schema.Fields[i].Bracketed }) {
		if items, ok := itemsOf(x); ok {
			v.sent.add(column, sentList, items, nil)
			return
		}
	}
	v.sent.add(column, sentOne, []Value{x}, nil)
}

// itemsOf splits a text such as [a, b].
func itemsOf(x Value) (items []Value, ok bool) {
	if len(x.text) > printedBytesMax {
		return nil, false
	}
	list, ok := spelling.ParseList(string(x.text))
	for _, text := range list.Texts() {
		items = append(items, Text([]byte(text)))
	}
	return items, ok
}
