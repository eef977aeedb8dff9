package spelling

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// Node is a cell, or a part of one, whoever has written it.
type Node struct {
	Kind Kind
	// Name is that of a member of an object.
	Name string
	// Text is that of a scalar, or how a null is written.
	Text string
	// Items are the elements of a list, or the members of an object.
	Items []Node
}

// Kind tells what a Node is. The zero value is a null.
type Kind int

// A Word was written in quotes. A Bare scalar was not, and may be a number or a boolean.
const (
	Null Kind = iota
	Bare
	Word
	Array
	Object
)

// Nested reports whether the node is a list or an object.
func (n Node) Nested() bool { return n.Kind >= Array }

// IsList reports whether the node is one.
func (n Node) IsList() bool { return n.Kind == Array }

// Number returns that of a scalar, or NaN for a null. Some writers put their numbers in quotes.
func (n Node) Number(parse decimal.Parser) (x float64, ok bool) {
	if n.Kind == Null {
		return ParseNumber("null", parse)
	}
	return ParseNumber(n.Text, parse)
}

// index returns the place of the member of an object that has a name, or -1. As with columns, the letter case matters only if it has to.
func (n Node) index(name string) int {
	if n.Kind != Object {
		return -1
	}
	if i := slices.IndexFunc(n.Items, func(m Node) bool { return m.Name == name }); i >= 0 {
		return i
	}
	return slices.IndexFunc(n.Items, func(m Node) bool { return strings.EqualFold(m.Name, name) })
}

// mapPair names the members of a map's entries, as Arrow, Polars and BigQuery store them.
var mapPair = []string{"key", "value"}

// PairAt returns which items of an element of a list are its key and its value. They are found by some names, which may be nil, or
// else by a map's, or else by their order.
func (n Node) PairAt(names []string) (key, value int, ok bool) {
	for _, names := range [][]string{names, mapPair} {
		if len(names) != 2 {
			continue
		}
		if key, value = n.index(names[0]), n.index(names[1]); key >= 0 && value >= 0 {
			return key, value, !n.Items[key].Nested()
		}
	}
	return 0, 1, len(n.Items) == 2 && !n.Items[0].Nested()
}

// isMapEntry reports whether an element of a list has a key and a value by their names.
func (n Node) isMapEntry() bool {
	return len(n.Items) == 2 && n.index(mapPair[0]) >= 0 && n.index(mapPair[1]) >= 0
}

// IsPair reports whether a list of such structs is one column, and not one for each member. That holds for the entries of a map, and for
// two scalars that may be a value and its weight.
func (n Node) IsPair() bool {
	if n.Kind != Object || len(n.Items) != 2 || slices.ContainsFunc(n.Items, Node.Nested) {
		return false
	}
	first, second := n.Items[0], n.Items[1]
	_, weightFirst := first.weight()
	_, weightSecond := second.weight()
	return weightSecond || weightFirst && second.Kind == Word || n.isMapEntry()
}

// AsObject returns an object as it is, and a list of pairs as the object that it stands for. names are those of a pair's members,
// and may be nil.
func (n Node) AsObject(names []string) (Node, bool) {
	if n.Kind != Array {
		return n, n.Kind == Object
	}
	object := Node{Kind: Object, Name: n.Name, Items: make([]Node, len(n.Items))}
	for i, element := range n.Items {
		key, value, ok := element.PairAt(names)
		if !ok {
			return Node{}, false
		}
		object.Items[i] = element.Items[value]
		object.Items[i].Name = element.Items[key].Cell()
	}
	return object, true
}

// IsMap reports whether a list is how some writer stores a map: its elements are a key and a value by their names, or a word and
// something else without names.
func (n Node) IsMap() bool {
	other := func(element Node) bool {
		return !element.isMapEntry() && (element.Kind != Array || len(element.Items) != 2 || element.Items[0].Kind != Word)
	}
	return n.Kind == Array && len(n.Items) > 0 && !slices.ContainsFunc(n.Items, other)
}

// At returns what lies at a path with dots, or a null. A key of a map is like a member of a struct, and a path through a list of
// structs gives the list of their members.
func (n Node) At(path string) Node {
	if n.IsMap() && !slices.Contains(mapPair, path) {
		n, _ = n.AsObject(nil)
	}
	if n.Kind == Array {
		found := Node{Kind: Array}
		for _, element := range n.Items {
			if element.Kind == Object {
				found.Items = append(found.Items, element.At(path))
			}
		}
		return found
	}
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') { // a name may have dots itself
		if i := n.index(path[:end]); i >= 0 && end == len(path) {
			return n.Items[i]
		} else if i >= 0 {
			return n.Items[i].At(path[end+1:])
		}
	}
	return Node{}
}

// Cell returns the node as a text file would have it: a scalar as it is, a container as JSON, and nothing for a null or an empty one.
func (n Node) Cell() string {
	if n.Kind == Null {
		return ""
	}
	if len(n.Items) == 0 {
		return n.Text
	}
	return string(n.AppendJSON(nil))
}

// AppendJSON appends the node as JSON.
func (n Node) AppendJSON(dst []byte) []byte {
	switch {
	case n.Kind == Null:
		return append(dst, "null"...)
	case n.Kind == Bare && json.Valid([]byte(n.Text)):
		return append(dst, n.Text...)
	case !n.Nested():
		return appendQuoted(dst, n.Text)
	}
	brackets := "[]"
	if n.Kind == Object {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for i, item := range n.Items {
		if i > 0 {
			dst = append(dst, ',')
		}
		if n.Kind == Object {
			dst = append(appendQuoted(dst, item.Name), ':')
		}
		dst = item.AppendJSON(dst)
	}
	return append(dst, brackets[1])
}

func appendQuoted(dst []byte, text string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for _, b := range []byte(text) {
		switch {
		case b == '"' || b == '\\':
			dst = append(dst, '\\', b)
		case b < ' ':
			dst = append(dst, '\\', 'u', '0', '0', hex[b>>4], hex[b&15])
		default:
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}

// ObjectIn returns, as JSON, the container that a JSON value stands for in other words: a text with a container in it, or a map as
// a list. It returns nil for all other values.
func ObjectIn(value []byte) []byte {
	n, ok := ParseTree(string(value))
	if len(value) > 0 && value[0] == '"' {
		var text string
		if json.Unmarshal(value, &text) != nil {
			return nil
		}
		n, ok = ParseTree(text)
	} else if !n.IsMap() {
		return nil
	}
	if !ok {
		return nil
	}
	if n.IsMap() {
		n, _ = n.AsObject(nil)
	}
	return n.AppendJSON(nil)
}

// MayHoldObject reports quickly whether ObjectIn is worth trying on the value with which some JSON begins.
func MayHoldObject(start []byte) bool {
	var head []byte
	for _, b := range start[:min(len(start), 64)] {
		if b > ' ' && (len(head) > 0 || b != ':') {
			head = append(head, b)
		}
	}
	return slices.ContainsFunc([]string{`"{`, `"[`, `[["`, `[{"key"`, `[{"value"`}, func(prefix string) bool { return strings.HasPrefix(string(head), prefix) })
}
