package schema

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset"
)

// lists reports whether the values are lists or maps, however they are written.
func (c *column) lists() bool {
	return c.list() || c.bracketed() || c.json && !c.every(func(t string) bool { return t[0] != '[' && t[0] != '{' || !json.Valid([]byte(t)) })
}

// bracketed reports whether the values are lists in one text, such as ['a', 'b'].
func (c *column) bracketed() bool {
	plain := false // one name in brackets may be a placeholder such as [deleted]
	return c.every(func(t string) bool {
		items, ok := dataset.ListItems(t)
		plain = plain || len(items) != 1 || strings.ContainsAny(t, `'"`)
		return ok
	}) && plain
}

// weightMax is the size from which on a number is no weight, but a time or an id.
const weightMax = 1e6

// listsParsed is how many different lists tell what a column holds.
const listsParsed = 10_000

// listed is what a field of several values would take from the first different lists of a column.
type listed struct {
	// items are those of the lists of scalars.
	items []string
	// looked counts the lists, and nested those that are objects or have containers in them.
	looked, nested int
	// unweighted says that one of those has something else than values with weights.
	unweighted bool
	heaviest   float64
	// first is the name of the member that is the value of a pair.
	first string
}

func (c *column) listed() (l listed) {
	for _, t := range c.values()[:min(c.different, listsParsed)] {
		l.looked++
		n, _ := dataset.ParseTree(t)
		if len(n.Items) == 0 || n.IsList() && !n.Items[0].Nested() {
			items, _ := dataset.ListItems(t)
			l.items = append(l.items, items...)
			continue
		}
		l.nested++
		for i, item := range n.Items {
			entry, own, ok := n.Weighted(i)
			l.unweighted = l.unweighted || !own || !ok
			l.heaviest = max(l.heaviest, math.Abs(entry.Number))
			if len(item.Items) > 0 {
				l.first = item.Items[0].Name
			}
		}
	}
	return l
}

// asLists decides what becomes of a column of lists or maps that are neither vectors nor tags with weights.
func (d *Draft) asLists(f field) field {
	c := f.of
	l := c.listed()
	printed := !c.list() && !c.json
	pairs := l.nested > 0
	if printed { // a few items may be words in brackets
		pairs = l.nested > l.looked/50
	}
	all := newColumn(c.name, "", l.items)
	f.why = "lists"
	switch {
	case pairs && (printed || l.unweighted):
		return f.leave("nested lists or objects, which are not values with weights")
	case pairs && l.heaviest >= weightMax && l.first != "" && l.first != "key" && !strings.HasPrefix(c.stored, "map<"):
		f.Column = c.name + "." + l.first
		f.why = fmt.Sprintf("lists of pairs; their second numbers, up to %.3g, are no weights and are not read", l.heaviest)
	case pairs && l.heaviest >= weightMax:
		return f.leave("a map whose numbers, up to %.3g, are too large to be weights", l.heaviest)
	case pairs:
		f.why = fmt.Sprintf("lists of values with weights of up to %.4g", l.heaviest)
	case all.numeric() && !all.whole && !f.given:
		return f.leave("lists of fractions whose lengths differ, so they are neither ids nor vectors")
	case all.isTime() && !f.given:
		return f.leave("lists of times")
	case printed:
		f.Forms = "list"
		f.why = "lists written as text in brackets"
		if i := slices.IndexFunc(all.distinct, isNumPyCall); i >= 0 {
			d.warn("the lists of %s have items such as %.40q, which are read as they stand and match no other spelling: convert them with tolist() before you write the file", quote(c.name), all.distinct[i])
		}
	}
	return f
}

func isNumPyCall(item string) bool {
	return strings.HasPrefix(item, "np.") && strings.HasSuffix(item, ")")
}

// roomFor returns a max_values for records that are longer than the longest one looked at, or 0 if the default has that room.
func roomFor(longest int) int {
	if room := 2 * longest; room > 64 {
		return min(room, math.MaxUint16)
	}
	return 0
}

// sizeLists gives the fields of lists room for all their values. A sequence keeps its newest events on purpose.
func (d *Draft) sizeLists() {
	for i, f := range d.fields {
		if !f.left && f.of != nil && f.Type == "" && f.Weights+f.Sequence == "" && f.several() {
			d.fields[i].MaxValues = roomFor(f.longestList())
		}
	}
}

// longestList returns the most values in a record. It parses only the longest texts.
func (f field) longestList() (longest int) {
	texts := slices.SortedStableFunc(slices.Values(f.of.distinct), func(a, b string) int { return len(b) - len(a) })
	for _, t := range texts[:min(len(texts), enough)] {
		if f.Separator != "" {
			longest = max(longest, strings.Count(t, f.Separator)+1)
		} else {
			list, _ := dataset.ParseTree(t)
			longest = max(longest, len(list.Items))
		}
	}
	return longest
}
