package diagnose

import (
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// bins is how many ranges the values of a numeric field are put into, equally many records in each.
const bins = 32

// column has one field's values of all records, by number.
type column struct {
	values int
	// exact says that the numbers tell all that a model sees: every record has one value, and all have the same weight.
	exact bool
	// of are the values, those of record i at starts[i] to starts[i+1].
	of     []int32
	starts []int32
}

// at returns the values of a record.
func (c *column) at(i int) []int32 { return c.of[c.starts[i]:c.starts[i+1]] }

// numbers gives numbers to things in the order in which they come.
type numbers[T comparable] map[T]int32

func (n numbers[T]) of(thing T) int32 {
	number, ok := n[thing]
	if !ok {
		number = int32(len(n))
		n[thing] = number
	}
	return number
}

// columnOf numbers the values of a field; of a number, the ranges that it may be in.
func columnOf(r *probe.Records, field int, of job.Field) *column {
	type value struct {
		key shard.Key
		bin int
	}
	c := &column{starts: make([]int32, 1, r.N+1), exact: of.Statistic == ""}
	weight := r.Pieces[0].Weights[r.Pieces[0].Offsets[field]]
	var bounds []float32
	quantile := of.Transform == job.TransformQuantile                  // its first key is its bin
	if of.Type == "numeric" && of.Transform != "bucket" && !quantile { // all numbers have one key, and are its weight
		bounds = boundsOf(r, field)
	}
	seen := numbers[value]{}
	for _, p := range r.Pieces {
		for i := range p.N {
			at := i*p.Fields + field
			for o := p.Offsets[at]; o < p.Offsets[at+1]; o++ {
				v := value{key: p.Keys[o]}
				c.exact = c.exact && o == p.Offsets[at] && p.Weights[o] == weight
				if len(bounds) > 0 {
					v.bin, _ = slices.BinarySearch(bounds, p.Weights[o])
				}
				if c.of = append(c.of, seen.of(v)); quantile {
					c.exact = false
					break
				}
			}
			c.starts = append(c.starts, int32(len(c.of)))
		}
	}
	c.values = len(seen)
	return c
}

// boundsOf returns the largest numbers of the ranges.
func boundsOf(r *probe.Records, field int) []float32 {
	var all []float32
	for _, p := range r.Pieces {
		for i := range p.N {
			all = append(all, p.Weights[p.Offsets[i*p.Fields+field]])
		}
	}
	slices.Sort(all)
	var bounds []float32
	for b := 1; b <= bins; b++ {
		bounds = append(bounds, all[(len(all)*b+bins-1)/bins-1])
	}
	return slices.Compact(bounds)
}

// crossed is how many values cross would return for all records.
func crossed(a, b *column) (n int) {
	for i := range len(a.starts) - 1 {
		n += len(a.at(i)) * len(b.at(i))
	}
	return n
}

// cross returns the column whose values are the pairs of values of two columns.
func cross(a, b *column) *column {
	c := &column{starts: make([]int32, 1, len(a.starts))}
	seen := numbers[[2]int32]{}
	for i := range len(a.starts) - 1 {
		for _, v := range a.at(i) {
			for _, w := range b.at(i) {
				c.of = append(c.of, seen.of([2]int32{v, w}))
			}
		}
		c.starts = append(c.starts, int32(len(c.of)))
	}
	c.values = len(seen)
	return c
}
