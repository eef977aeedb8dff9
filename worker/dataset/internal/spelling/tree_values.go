package spelling

import (
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// The methods here give what a field takes from a tree.

// Texts returns the scalars of a list.
func (n Node) Texts() (texts []string) {
	for _, item := range n.Items {
		texts = append(texts, item.Cell())
	}
	return texts
}

// Entry is a name with a number, which is NaN for a null.
type Entry struct {
	Key    string
	Number float64
}

// Entries returns the numbers of an object by their names, and those of a list by their places.
func (n Node) Entries(parse decimal.Parser) (all []Entry, ok bool) {
	all = slices.Grow(all, len(n.Items))
	for at, item := range n.Items {
		e := Entry{Key: item.Name}
		if n.Kind == Array {
			e.Key = strconv.Itoa(at)
		}
		if e.Number, ok = item.Number(parse); !ok {
			return nil, false
		}
		all = append(all, e)
	}
	return all, true
}

// Weighted returns what item i of a container is to a field of several values: a scalar of a list has the weight 1, and a member of
// an object or a pair has its own. ok is false for anything else.
func (n Node) Weighted(i int) (e Entry, own, ok bool) {
	item := n.Items[i]
	switch {
	case n.Kind == Object:
		e.Key = item.Name
		e.Number, ok = item.weight()
	case !item.Nested():
		return Entry{item.Cell(), 1}, false, true
	case len(item.Items) == 2 && (item.Items[0].Kind == Word || item.Kind == Object && !item.Items[0].Nested()):
		e.Key = item.Items[0].Cell()
		e.Number, ok = item.Items[1].weight()
	}
	return e, true, ok
}

// weight returns the number of a scalar that has no quotes.
func (n Node) weight() (float64, bool) {
	x, err := decimal.Parse(n.Text, 64)
	return x, err == nil && n.Kind == Bare
}

// AreKeys reports whether the names of some objects are the keys of a map, as in {"Drama": 0.7}: each has a few of many.
func AreKeys(names, entries, objects int) bool { return names > 5 && 3*entries <= names*objects }
