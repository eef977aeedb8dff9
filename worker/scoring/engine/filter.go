package engine

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/radix"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

// columnIndex finds the items of a catalog by one column, as values and as amounts.
type columnIndex struct {
	keys            func(to []uint64, item int) []uint64
	values, amounts *lazyIndex
}

// lazyIndex is built when a request first needs it, or before a catalog replaces one that had it.
type lazyIndex struct {
	get    func() sortedBy
	needed atomic.Bool
}

func newLazyIndex(entries func() sortedBy) *lazyIndex {
	x := new(lazyIndex)
	x.get = sync.OnceValue(func() sortedBy {
		x.needed.Store(true)
		all := entries()
		radix.Sort(all)
		return all
	})
	return x
}

// sortedBy has places in the order of their keys.
type sortedBy []radix.Entry

// bounds returns where the entries with a key begin and end.
func (s sortedBy) bounds(key uint64) (from, to int) {
	return sort.Search(len(s), func(i int) bool { return s[i].Key >= key }), sort.Search(len(s), func(i int) bool { return s[i].Key > key })
}

func (s sortedBy) with(key uint64) sortedBy {
	from, to := s.bounds(key)
	return s[from:to]
}

func (s sortedBy) addTo(set nearest.Set) nearest.Set {
	for _, e := range s {
		set.Add(int(e.Place))
	}
	return set
}

func (s sortedBy) removeFrom(set nearest.Set) {
	for _, e := range s {
		set.Remove(int(e.Place))
	}
}

func (c *Catalog) indexColumns() {
	items := c.Catalog // a later version may take the indexes over, which must not keep this one's vectors alive
	for column := range c.Columns {
		x := columnIndex{keys: items.Keys(column)}
		x.values = newLazyIndex(func() sortedBy {
			all := make(sortedBy, 0, items.Len())
			keys := []uint64(nil)
			for place := range items.Len() {
				keys = x.keys(keys[:0], place)
				for _, key := range keys {
					all = append(all, radix.Entry{Key: key, Place: int32(place)})
				}
			}
			return all
		})
		x.amounts = newLazyIndex(func() sortedBy {
			all := make(sortedBy, 0, items.Len())
			for place := range items.Len() {
				if amount, ok := items.Amount(items.Cell(place, column)); ok {
					all = append(all, radix.Entry{Key: radix.Of64(amount), Place: int32(place)})
				}
			}
			return all
		})
		c.columns = append(c.columns, x)
	}
	c.Place = func(id string) (int, bool) {
		if found := c.having(0, id); len(found) > 0 {
			return int(found[0].Place), true
		}
		return 0, false
	}
}

// indexLike builds the indexes that requests have needed of an earlier catalog, which may be nil. If both have the same
// cells, it takes them over. No request may use c yet.
func (c *Catalog) indexLike(earlier *Catalog) {
	if earlier == nil {
		return
	}
	if c.SharesCells(earlier.Catalog) {
		c.columns = earlier.columns
		return
	}
	for i, name := range earlier.Columns {
		column := c.Column(name)
		if column >= 0 && earlier.columns[i].values.needed.Load() {
			c.columns[column].values.get()
		}
		if column >= 0 && earlier.columns[i].amounts.needed.Load() {
			c.columns[column].amounts.get()
		}
	}
}

func (c *Catalog) having(column int, value string) sortedBy {
	return c.columns[column].values.get().with(c.Key(column, value))
}

// signs begin the conditions of a filter. The last one makes a plain value of what looks like a condition.
var signs = []string{"!=", ">=", "<=", ">", "<", "="}

// conditionsMax bounds the ranges of one column, each of which may visit all items.
const conditionsMax = 8

// matching returns the items that pass a filter. See Query.Filter.
func (c *Catalog) matching(filter map[string][]string) (nearest.Set, error) {
	passing := slices.Clone(c.all)
	for _, name := range slices.Sorted(maps.Keys(filter)) {
		column, err := c.Find(name)
		if err != nil {
			return nil, err
		}
		plain, anyPlain, ranges := nearest.NoneOf(c.Len()), len(filter[name]) == 0, 0
		for _, text := range slices.Compact(slices.Sorted(slices.Values(filter[name]))) {
			switch sign, value := c.condition(column, text); sign {
			case "=":
				plain, anyPlain = c.having(column, value).addTo(plain), true
			case "!=":
				c.having(column, value).removeFrom(passing)
			default:
				within, err := c.within(column, sign, value)
				if ranges++; err == nil && ranges > conditionsMax {
					err = fmt.Errorf("a column takes at most %d comparisons", conditionsMax)
				}
				if err != nil {
					return nil, fault.Input(fmt.Errorf("the filter %.40q on column %q: %w", text, name, err))
				}
				passing = passing.And(within.addTo(nearest.NoneOf(c.Len())))
			}
		}
		if anyPlain {
			passing = passing.And(plain)
		}
	}
	return passing, nil
}

// condition takes a text of a filter apart. One that is a value of the column, such as the age group "<18", stays a value.
func (c *Catalog) condition(column int, text string) (sign, value string) {
	for _, sign := range signs {
		if value, ok := strings.CutPrefix(strings.TrimSpace(text), sign); ok && len(c.having(column, text)) == 0 {
			return sign, strings.TrimSpace(value)
		}
	}
	return "=", text
}

// within returns the items that pass a comparison. One without a number in the column passes none.
func (c *Catalog) within(column int, sign, value string) (sortedBy, error) {
	bound, ok := c.Amount(value)
	if !ok {
		return nil, fmt.Errorf("%.40q is no number or date; to compare with the whole text, put = before it", value)
	}
	all := c.columns[column].amounts.get()
	if len(all) == 0 {
		return nil, fmt.Errorf("the column has no numbers or dates, but values such as %.40q", c.Cell(0, column))
	}
	from, to := all.bounds(radix.Of64(bound))
	return map[string]sortedBy{"<": all[:from], "<=": all[:to], ">=": all[from:], ">": all[to:]}[sign], nil
}
