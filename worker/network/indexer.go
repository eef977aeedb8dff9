package network

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/shard"
)

// indexer numbers the values of records that were read from the data. It works column by column, so that the hash table of a
// column stays in a near cache. The columns are the fields, and then the tracks of the histories (embedding.Track).
type indexer struct {
	fields *fieldTables
	known  *Frequent // may be nil
	group  []*Slot

	lanes   []laneColumns // by slot
	columns []columnValues
	tables  []dedup // by thread
	valueSorter
	// sortedAt has the place in the list of each value before the sort.
	sortedAt []uint32
}

var indexers = sync.Pool{New: func() any { return new(indexer) }}

// laneColumns has the occurrences of one slot, one column after the other.
type laneColumns struct {
	keys []shard.Key
	// numbers has the number of each key: first in its column, and later in the group's list.
	numbers []int32
	// Column c has the places from starts[c] to ends[c].
	starts, ends []int32
}

// columnValues are the different values of a column in all slots, in order of first occurrence.
type columnValues struct {
	values  []value
	counts  []uint32
	rowless []bool
	// ranks has the place of each value in the group's list.
	ranks []uint32
}

// buildIndex numbers the values of a group, all of whose fields have at least one value in each sample.
func buildIndex(group []*Slot, f *fieldTables, threads int) {
	n := indexers.Get().(*indexer)
	defer indexers.Put(n)
	n.fields = f
	n.known = group[0].Records.Frequent
	n.group = append(n.group[:0], group...)
	defer clear(n.group)
	n.lanes = Grow(n.lanes, len(group))
	n.columns = Grow(n.columns, len(f.plan.Fields)+len(f.tracks))
	n.tables = Grow(n.tables, threads)
	parallel.Divide(threads, len(group), n, (*indexer).transposeLanes)
	parallel.Divide(threads, threads, n, (*indexer).numberColumns)
	n.list(group[0].index.valueList)
	parallel.Divide(threads, len(group), n, (*indexer).renumberLanes)
}

// transposeLanes sorts the keys of the slots [lo, hi) into columns, and gives each word the place of its key.
func (n *indexer) transposeLanes(lo, hi int) {
	for i := lo; i < hi; i++ {
		x, s, lane := &n.group[i].index, n.group[i].samples(), &n.lanes[i]
		fields := len(n.fields.plan.Fields)
		x.starts = x.starts[:0]
		for sample := range s.N + 1 {
			x.starts = append(x.starts, s.Offsets[sample*fields])
		}
		x.words = Grow(x.words, int(x.starts[s.N]))
		lane.layOut(&s, fields)
		lane.fill(x.words, &s)
		for track := range n.fields.tracks {
			lane.starts = append(lane.starts, int32(len(lane.keys)))
			for _, k := range s.Events.TrackKeys(track) {
				x.words = append(x.words, uint32(len(lane.keys))<<1)
				lane.keys = append(lane.keys, k)
			}
			lane.ends = append(lane.ends, int32(len(lane.keys)))
		}
		lane.numbers = Grow(lane.numbers, len(lane.keys))
	}
}

// fewKeys is how many keys fill copies for a field of a sample, even if it has fewer. No processor foresees their number.
const fewKeys = 4

// layOut makes room for the keys of each field, with a gap behind them, and leaves the columns empty.
func (l *laneColumns) layOut(s *embedding.Samples, fields int) {
	l.ends = Grow(l.ends, fields)
	sizes := l.ends
	clear(sizes)
	for i := range s.N {
		offsets := s.Offsets[i*fields:][:fields+1]
		for field := range sizes {
			sizes[field] += offsets[field+1] - offsets[field]
		}
	}
	var total int32
	for field, size := range sizes {
		l.ends[field] = total
		total += size + fewKeys
	}
	l.starts = append(l.starts[:0], l.ends...)
	l.keys = Grow(l.keys, int(total))
}

// fill appends the keys of the samples to their columns, and sets their words.
func (l *laneColumns) fill(words []uint32, s *embedding.Samples) {
	ends, to, from := l.ends, l.keys, s.Keys[:len(words)]
	for i := range s.N {
		offsets := s.Offsets[i*len(ends):][:len(ends)+1]
		for field, at := range ends {
			lo, hi := offsets[field], offsets[field+1]
			ends[field] = at + hi - lo
			word := uint32(at) << 1
			if hi-lo <= fewKeys && int(lo)+fewKeys <= len(words) {
				few := [fewKeys]shard.Key(from[lo:]) // a direct assignment would call memmove
				*(*[fewKeys]shard.Key)(to[at:]) = few
				own := (*[fewKeys]uint32)(words[lo:])
				own[0], own[1], own[2], own[3] = word|1, word+2, word+4, word+6
				continue
			}
			copy(to[at:], from[lo:hi])
			for o := range words[lo:hi] {
				words[int(lo)+o] = word + 2*uint32(o)
			}
			words[lo] |= 1
		}
	}
}

// numberColumns is the work of the threads [lo, hi). They take the columns in turn, because neighbours tend to be equally costly.
func (n *indexer) numberColumns(lo, hi int) {
	for thread := lo; thread < hi; thread++ {
		for column := thread; column < len(n.columns); column += len(n.tables) {
			n.numberColumn(&n.tables[thread], column)
		}
	}
}

func (n *indexer) numberColumn(table *dedup, column int) {
	c, f := &n.columns[column], n.fields
	table.begin(len(c.values)) // the last group has most likely had the same columns
	for i := range n.lanes {
		l := &n.lanes[i]
		lo, hi := l.starts[column], l.ends[column]
		table.collect(l.numbers[lo:hi], l.keys[lo:hi])
	}
	field := column
	if track := column - len(f.plan.Fields); track >= 0 {
		field = f.tracks[track].Field
	}
	c.values = c.values[:0]
	for _, k := range table.first[1:] {
		c.values = append(c.values, f.valueOf(k, field))
	}
	c.counts = append(c.counts[:0], table.met[1:]...)
	c.rowless = n.known.rowless(c.rowless, c.values, f)
}

// list sets the group's values and their counts, and the ranks of the columns. The list has the common values, which also
// stand for those that are known to have no row.
func (n *indexer) list(x *valueList) {
	f := n.fields
	values := append(x.values[:0], f.common...)
	for i := range n.columns {
		c := &n.columns[i]
		c.ranks = Grow(c.ranks, len(c.values))
		values = slices.Grow(values, len(c.values))
		for j, v := range c.values {
			c.ranks[j] = f.commonAt[v.field]
			if !c.rowless[j] {
				c.ranks[j] = uint32(len(values))
				values = append(values, v)
			}
		}
	}
	n.sortedAt = n.sort(n.sortedAt, values, f)
	x.values = values
	x.counts = Grow(x.counts, len(values))
	clear(x.counts)
	for i := range n.columns {
		c := &n.columns[i]
		for j, at := range c.ranks {
			c.ranks[j] = n.sortedAt[at]
		}
		for j, rank := range c.ranks {
			x.counts[rank] += c.counts[j]
		}
	}
}

// renumberLanes gives the words of the slots [lo, hi) the numbers of the group's list.
func (n *indexer) renumberLanes(lo, hi int) {
	for i := lo; i < hi; i++ {
		l := &n.lanes[i]
		for column := range n.columns {
			ranks, numbers := n.columns[column].ranks, l.numbers[l.starts[column]:l.ends[column]]
			for o, number := range numbers {
				numbers[o] = int32(ranks[number-1])
			}
		}
		words := n.group[i].index.words
		renumber(words, words, l.numbers)
	}
}
