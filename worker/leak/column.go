package leak

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/radix"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// Coded has a code below Values for each record. Equal values have equal codes.
type Coded struct {
	Codes  []int32
	Values int
}

// codedBy numbers the values of n records in the order in which they first occur. It overwrites keys.
func codedBy(keys *numbering.Keys, n int, value func(record int) uint64) Coded {
	keys.Reset()
	codes := make([]int32, n)
	for r := range codes {
		codes[r] = keys.Add(shard.Key(value(r)))
	}
	return Coded{codes, len(keys.All)}
}

// sizes counts the records of each value. Those with a negative code have none.
func (c Coded) sizes() []int {
	all := make([]int, c.Values)
	for _, v := range c.Codes {
		if v >= 0 {
			all[v]++
		}
	}
	return all
}

// Kind says what the values of a column stand for.
type Kind int

// The kinds of columns. An ID may be written as a number.
const (
	Category Kind = iota
	ID
	Number
	Time
)

// Column has a value for every record of a sample. A missing value has a code too.
type Column struct {
	Name string
	Kind Kind
	Coded
	// Texts has the text of each code, which is empty for the missing value.
	Texts []string
	// Amount returns the number or the time of a code, and NaN for the missing value. It is nil if the values have no order.
	Amount func(code int32) float64
	// Joined says that the column comes from a side table.
	Joined bool
}

// missing returns the code of the missing value, or -1.
func (c *Column) missing() int { return slices.Index(c.Texts, "") }

// amounts returns those of some records. Each is parsed only once.
func (c *Column) amounts(records []int) []float64 {
	all, after := make([]float64, len(records)), make([]int32, c.Values)
	for i, r := range records {
		if first := &after[c.Codes[r]]; *first > 0 {
			all[i] = all[*first-1]
		} else {
			all[i] = c.Amount(c.Codes[r])
			*first = int32(i + 1)
		}
	}
	return all
}

// groupsMax bounds the groups of a column. Few groups have many records each, so what they explain does not depend on the size of the sample.
const groupsMax = 16

// groups divides some records into bins of their amounts, or else into the most frequent values and the rest.
func (c *Column) groups(records []int) Coded {
	if c.Amount != nil && c.Kind != ID {
		amounts := c.amounts(records)
		return binned(amounts, ascending(amounts), groupsMax-1)
	}
	return mostFrequent(Coded{pick(c.Codes, records), c.Values})
}

// mostFrequent merges all values but the most frequent ones. The merged ones get the code 0.
func mostFrequent(c Coded) Coded {
	sizes := c.sizes()
	var frequent []int // descending by size
	for v, n := range sizes {
		at := len(frequent)
		for at > 0 && sizes[frequent[at-1]] < n {
			at--
		}
		if at < groupsMax-1 {
			frequent = slices.Insert(frequent[:min(len(frequent), groupsMax-2)], at, v)
		}
	}
	groupOf := make([]int32, c.Values)
	for i, v := range frequent {
		groupOf[v] = int32(i + 1)
	}
	groups := Coded{make([]int32, len(c.Codes)), groupsMax}
	for r, v := range c.Codes {
		groups.Codes[r] = groupOf[v]
	}
	return groups
}

// binned cuts numbers into bins of about equal size. Equal numbers share a bin, and missing ones get one more, the last.
// order is the result of ascending.
func binned(numbers []float64, order []int, bins int) Coded {
	all := Coded{make([]int32, len(numbers)), bins + 1}
	for len(order) > 0 && math.IsNaN(numbers[order[0]]) {
		all.Codes[order[0]] = int32(bins)
		order = order[1:]
	}
	for lo, hi := 0, 0; lo < len(order); lo = hi {
		for hi < len(order) && numbers[order[hi]] == numbers[order[lo]] {
			hi++
		}
		for _, r := range order[lo:hi] {
			all.Codes[r] = int32((lo + hi) * bins / (2 * len(order)))
		}
	}
	return all
}

// ascending returns the places of some numbers in their order. Missing ones come first, and equal ones as they stand.
func ascending(numbers []float64) []int {
	entries := make([]radix.Entry, len(numbers))
	for i, v := range numbers {
		entries[i].Place = int32(i)
		if !math.IsNaN(v) {
			entries[i].Key = radix.Of64(v)
		}
	}
	radix.Sort(entries)
	order := make([]int, len(numbers))
	for i, e := range entries {
		order[i] = int(e.Place)
	}
	return order
}

// ranks returns for each number the share of the different ones that are smaller. order is the result of ascending.
func ranks(numbers []float64, order []int) []float64 {
	all := make([]float64, len(numbers))
	smaller := 0.0
	for i, at := range order {
		if i > 0 && cmp.Compare(numbers[order[i-1]], numbers[at]) != 0 {
			smaller++
		}
		all[at] = smaller
	}
	for i := range all {
		all[i] /= smaller + 1
	}
	return all
}

func pick[T any](all []T, places []int) []T {
	picked := make([]T, len(places))
	for i, at := range places {
		picked[i] = all[at]
	}
	return picked
}

func indicator(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// largest returns the place of the first of the largest counts.
func largest(counts []int) int { return slices.Index(counts, slices.Max(counts)) }
