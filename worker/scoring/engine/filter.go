package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/internal/nearest"
)

// columnIndex finds the items of a catalog by one column. Each half is built when a request first needs it.
type columnIndex struct {
	keys    func(to []uint64, item int) []uint64
	values  func() sortedBy[uint64]
	amounts func() sortedBy[float64]
}

type entry[K cmp.Ordered] struct {
	key   K
	place int32
}

// sortedBy has places in the order of their keys.
type sortedBy[K cmp.Ordered] []entry[K]

func (s sortedBy[K]) sorted() sortedBy[K] {
	slices.SortFunc(s, func(a, b entry[K]) int { return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.place, b.place)) })
	return s
}

// bounds returns where the entries with a key begin and end.
func (s sortedBy[K]) bounds(key K) (from, to int) {
	return sort.Search(len(s), func(i int) bool { return s[i].key >= key }), sort.Search(len(s), func(i int) bool { return s[i].key > key })
}

func (s sortedBy[K]) with(key K) sortedBy[K] {
	from, to := s.bounds(key)
	return s[from:to]
}

func (s sortedBy[K]) addTo(set nearest.Set) nearest.Set {
	for _, e := range s {
		set.Add(int(e.place))
	}
	return set
}

func (s sortedBy[K]) removeFrom(set nearest.Set) {
	for _, e := range s {
		set.Remove(int(e.place))
	}
}

func (c *Catalog) indexColumns() {
	for column := range c.Columns {
		x := columnIndex{keys: c.Keys(column)}
		x.values = sync.OnceValue(func() sortedBy[uint64] {
			all, keys := make(sortedBy[uint64], 0, c.Len()), []uint64(nil)
			for place := range c.Len() {
				keys = x.keys(keys[:0], place)
				for _, key := range keys {
					all = append(all, entry[uint64]{key, int32(place)})
				}
			}
			return all.sorted()
		})
		x.amounts = sync.OnceValue(func() (all sortedBy[float64]) {
			for place := range c.Len() {
				if amount, ok := c.Amount(c.Cell(place, column)); ok {
					all = append(all, entry[float64]{amount, int32(place)})
				}
			}
			return all.sorted()
		})
		c.columns = append(c.columns, x)
	}
	c.Place = func(id string) (int, bool) {
		if found := c.having(0, id); len(found) > 0 {
			return int(found[0].place), true
		}
		return 0, false
	}
}

func (c *Catalog) having(column int, value string) sortedBy[uint64] {
	return c.columns[column].values().with(c.Key(column, value))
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
func (c *Catalog) within(column int, sign, value string) (sortedBy[float64], error) {
	bound, ok := c.Amount(value)
	if !ok {
		return nil, fmt.Errorf("%.40q is no number or date; to compare with the whole text, put = before it", value)
	}
	all := c.columns[column].amounts()
	if len(all) == 0 {
		return nil, fmt.Errorf("the column has no numbers or dates, but values such as %.40q", c.Cell(0, column))
	}
	from, to := all.bounds(bound)
	return map[string]sortedBy[float64]{"<": all[:from], "<=": all[:to], ">=": all[from:], ">": all[to:]}[sign], nil
}
