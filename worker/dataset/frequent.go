package dataset

import (
	"context"
	"maps"
	"math"
	"math/bits"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// Counting finds the values that reach min_count in the training split, before the first step. Most values of a log are rare, and
// counting each exactly would take more memory than the model. So there are two rounds over the blocks:
//
//  1. Each field's values are added to a count-min sketch. It never counts too few, so the values that reach min_count there are candidates.
//  2. Only the candidates are counted exactly.
//
// Sums do not depend on who adds them, so workers can divide both rounds. The result is exact, whatever the size of a sketch.
type Counting struct {
	order  *Order
	fields []countedField
}

// countedField is a field of the model whose values need least occurrences. lines is the size of its sketch.
type countedField struct {
	field int
	least int64
	lines int
}

// FrequentValues has the keys that reach min_count by the number of their field, ascending.
type FrequentValues map[int][]shard.Key

// NewCounting returns the counting that a job needs, or nil if the servers decide its min_count.
func (s *Set) NewCounting(j *job.Job) (*Counting, error) {
	tables, err := j.Tables()
	if err != nil {
		return nil, err
	}
	tables = slices.DeleteFunc(tables, func(t job.Table) bool { return !t.CountedFirst })
	if len(tables) == 0 {
		return nil, nil
	}
	c, values := &Counting{order: s.splits["train"].Order(j)}, s.FieldValues()
	for _, t := range tables {
		// A value gets four counters, and fewer where they may share more occurrences without reaching min_count.
		counters := 4 * values[t.Fields[0]].Distinct * 4 / max(4, min(t.MinCount, math.MaxUint8))
		c.fields = append(c.fields, countedField{t.Fields[0], t.MinCount, 1 << bits.Len64(uint64(counters/sketchLine))})
	}
	return c, nil
}

// Alone does both rounds for all blocks.
func (c *Counting) Alone(ctx context.Context) (FrequentValues, error) {
	all := c.order.divide(0, 1)
	sketches, err := c.sketch(ctx, all)
	if err != nil {
		return nil, err
	}
	counts, err := c.count(ctx, all, c.candidates(sketches))
	if err != nil {
		return nil, err
	}
	return c.frequent(counts), nil
}

// sketchLine is how many counters a cache line has. The two counters of a value are in one line.
const sketchLine = 64

// sketch has saturating counters. Its length is a power of two.
type sketch []uint8

func countersOf(k shard.Key, lines int) (line int, first, second uint) {
	return int(k>>12) & (lines - 1), uint(k) % sketchLine, uint(k>>6) % sketchLine
}

func (s sketch) add(k shard.Key, times int32) {
	line, first, second := countersOf(k, len(s)/sketchLine)
	counters := (*[sketchLine]uint8)(s[line*sketchLine:])
	a, b := min(math.MaxUint8, int32(counters[first])+times), min(math.MaxUint8, int32(counters[second])+times)
	counters[first], counters[second] = uint8(a), uint8(b)
}

func (s sketch) merge(other sketch) {
	for i, count := range other {
		s[i] = uint8(min(math.MaxUint8, int(s[i])+int(count)))
	}
}

// candidates has a word for each line of a sketch, and in it a bit for each counter that has reached min_count.
type candidates []uint64

func (c candidates) has(k shard.Key) bool {
	line, first, second := countersOf(k, len(c))
	return c[line]>>first&(c[line]>>second)&1 != 0
}

// sketch is the first round. The result is by counted field.
func (c *Counting) sketch(ctx context.Context, share Share) ([]sketch, error) {
	sketches := make([]sketch, len(c.fields))
	for i, f := range c.fields {
		sketches[i] = make(sketch, f.lines*sketchLine)
	}
	return sketches, c.eachColumn(ctx, share, func(i int, keys []shard.Key, times []int32) {
		for at, k := range keys {
			sketches[i].add(k, times[at])
		}
	})
}

func (c *Counting) candidates(sketches []sketch) []candidates {
	all := make([]candidates, len(c.fields))
	for i, f := range c.fields {
		all[i] = make(candidates, f.lines)
		for at, count := range sketches[i] {
			if int64(count) >= min(f.least, math.MaxUint8) {
				all[i][at/sketchLine] |= 1 << (at % sketchLine)
			}
		}
	}
	return all
}

// count is the second round.
func (c *Counting) count(ctx context.Context, share Share, wanted []candidates) ([]map[shard.Key]int64, error) {
	counts := make([]map[shard.Key]int64, len(c.fields))
	for i := range counts {
		counts[i] = map[shard.Key]int64{}
	}
	return counts, c.eachColumn(ctx, share, func(i int, keys []shard.Key, times []int32) {
		for at, k := range keys {
			if wanted[i].has(k) {
				counts[i][k] += int64(times[at])
			}
		}
	})
}

func (c *Counting) frequent(counts []map[shard.Key]int64) FrequentValues {
	all := FrequentValues{}
	for i, f := range c.fields {
		maps.DeleteFunc(counts[i], func(_ shard.Key, count int64) bool { return count < f.least })
		all[f.field] = slices.Sorted(maps.Keys(counts[i]))
	}
	return all
}

// countedTogether is how many blocks each core fetches at a time.
const countedTogether = 4

// eachColumn calls add for each counted field of each block, with its keys and their occurrences. A key may come several times.
// Calls for different fields run side by side. The blocks stay in the cache as far as it has room.
func (c *Counting) eachColumn(ctx context.Context, share Share, add func(i int, keys []shard.Key, times []int32)) error {
	set, threads := share.split.set, runtime.GOMAXPROCS(0)
	columns, times := make([]Column, threads), make([][]int32, threads)
	hasCross := slices.ContainsFunc(c.fields, func(f countedField) bool { return set.fields[f.field].Crossed() })
	for numbers := range slices.Chunk(share.units, countedTogether*threads) {
		blocks, err := eachBlock(share.unitsAt(numbers), func(u *unit) (*block.Block, error) { return set.fetch(ctx, u, set.cache.wants(u)) })
		if err != nil {
			return err
		}
		crosses := make([]*block.Block, len(blocks))
		if hasCross {
			parallel.For(len(blocks), threads, func(_, n int) { crosses[n] = set.crossesOf(blocks[n]) })
		}
		parallel.For(len(c.fields), threads, func(thread, i int) {
			for n, b := range blocks {
				column := &columns[thread]
				column.Set(set.derived, c.fields[i].field, b, crosses[n])
				times[thread] = occurrencesOf(times[thread], column)
				add(i, column.Keys, times[thread])
			}
		})
	}
	return nil
}

// occurrencesOf returns how often each element of a column's keys occurs, in the memory of times.
func occurrencesOf(times []int32, c *Column) []int32 {
	times = slices.Grow(times[:0], len(c.Keys))[:len(c.Keys)]
	clear(times)
	for _, at := range c.Index {
		times[at]++
	}
	for at := 0; at < len(times) && len(c.Index) == 0; at++ {
		times[at] = 1
	}
	return times
}
