package schema

import (
	"math"
	"math/bits"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/worker/dataset"
)

// coded has a number below values for every record of the sample: its category, bin or combination.
type coded struct {
	codes  []int32
	values int
}

func codedBy[T comparable](n int, value func(i int) T) coded {
	c, known := coded{codes: make([]int32, n)}, map[T]int32{}
	for i := range n {
		v := value(i)
		code, ok := known[v]
		if !ok {
			code = int32(len(known))
			known[v] = code
		}
		c.codes[i] = code
	}
	c.values = len(known)
	return c
}

// sparseMax is how many possible values a record may have before hashing is faster than a slice of them all.
const sparseMax = 4

// codeTable is the memory in which values get their codes. Hundreds are coded, and new memory would cost more than that.
type codeTable struct {
	slots  []int32 // the codes plus 1
	values []int
}

var codeTables = sync.Pool{New: func() any { return new(codeTable) }}

// recoded is codedBy for values below a bound, which it overwrites. A slice is much faster than a map.
func recoded(values []int32, bound int) coded {
	table := codeTables.Get().(*codeTable)
	defer codeTables.Put(table)
	known := zeroed(&table.slots, bound)
	var count int32
	for i, v := range values {
		if known[v] == 0 {
			count++
			known[v] = count
		}
		values[i] = known[v] - 1
	}
	return coded{values, int(count)}
}

// hashed is codedBy for whole numbers, most of which may differ. Unlike a map, its table never has to grow.
func hashed(n int, value func(i int) int) coded {
	table := codeTables.Get().(*codeTable)
	defer codeTables.Put(table)
	table.values = slices.Grow(table.values, n)
	c, values := coded{codes: make([]int32, n)}, table.values
	slots := zeroed(&table.slots, 2<<bits.Len(uint(n)))
	for i := range n {
		v := value(i)
		at := int(uint64(v)*0x9e3779b97f4a7c15>>32) & (len(slots) - 1)
		for slots[at] != 0 && values[slots[at]-1] != v {
			at = (at + 1) & (len(slots) - 1)
		}
		if slots[at] == 0 {
			values = append(values, v)
			slots[at] = int32(len(values))
		}
		c.codes[i] = slots[at] - 1
	}
	c.values = len(values)
	return c
}

// codedNumbers is a numeric field as its different texts and their numbers. Most recur, and are then binned only once.
type codedNumbers struct {
	coded
	numbers []float64 // NaN is missing
	// quantiles counts them when it is first called, and returns what cuts them into bins.
	quantiles func() func(bins int) []float32
}

func (s *sample) codedNumbers(f field) codedNumbers {
	return s.amounts.get(f.of, func() codedNumbers {
		values := s.valuesOf(f.of)
		a := codedNumbers{coded: values.coded, numbers: make([]float64, values.values)}
		for i, code := range values.inColumn {
			a.numbers[i] = f.of.amountOf(code)
		}
		a.quantiles = sync.OnceValue(func() func(int) []float32 { return dataset.QuantilesOfCounts(a.numbers, a.sizes()) })
		return a
	})
}

func (a codedNumbers) edges(bins int) []float32 {
	return a.quantiles()(bins)
}

func (a codedNumbers) binned(edges []float32, bins int) coded {
	return a.through(binned(a.numbers, edges, bins))
}

// through gives each record the code that another numbering has for its value.
func (a coded) through(ofValue coded) coded {
	all := coded{make([]int32, len(a.codes)), ofValue.values}
	for i, code := range a.codes {
		all.codes[i] = ofValue.codes[code]
	}
	return all
}

// binned cuts numbers into bins as a cross does that has so many: by merging those of the field.
func binned(numbers []float64, edges []float32, bins int) coded {
	values := make([]int32, len(numbers))
	for i, x := range numbers {
		if math.IsNaN(x) {
			values[i] = int32(bins)
			continue
		}
		at, found := slices.BinarySearch(edges, float32(x))
		if !found {
			at = max(0, at-1)
		}
		values[i] = int32(at * min(bins, len(edges)) / len(edges))
	}
	return recoded(values, bins+1)
}

// with codes the combinations of two values.
func (a coded) with(b coded) coded {
	n := len(a.codes)
	if a.values*b.values > sparseMax*n {
		return hashed(n, func(i int) int { return int(a.codes[i])*b.values + int(b.codes[i]) })
	}
	both := make([]int32, n)
	for i, other := range b.codes[:n] {
		both[i] = a.codes[i]*int32(b.values) + other
	}
	return recoded(both, a.values*b.values)
}

// at codes some of the records.
func (a coded) at(rows []int) coded {
	return recoded(pick(a.codes, rows), a.values)
}

// sizes counts the records of each value.
func (a coded) sizes() []int {
	all := make([]int, a.values)
	for _, v := range a.codes {
		all[v]++
	}
	return all
}
