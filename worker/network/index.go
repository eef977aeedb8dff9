package network

import (
	"slices"
	"sort"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/shard"
)

// Most occurrences in a lane repeat a few values. If the model reads whole rows as they are, the lane numbers its
// different values once, and everything but the gather and the scatter (lines.go) then works on these.

// index has the samples of a slot as numbers of values. The values ascend by table and key, and have the keys of their rows.
// Their weights are those of the slot's data.
type index struct {
	values []value
	// words has for each occurrence twice the number of its value, plus 1 if it is the first of its field in the sample.
	// The events of histories follow the samples (events.go).
	words []uint32
	// starts has the first word of each sample, and then the end.
	starts []int32
	// counts has the occurrences of each value, and lines has the line that it reads (lines.go).
	counts, lines []uint32
	// ends has for each table where its values end.
	ends []int
	// direct says that each value reads the line of its own number, and shared that some fields may read the same line.
	direct, shared bool
	// rowless are the numbers of the values that have no row.
	rowless []int32

	commonRows []int // scratch of readCommon, by field
}

// indexer is the scratch memory of build, which stays in a near cache because the slots share it.
type indexer struct {
	valueSorter
	// values are numbered field by field, so that the hash table of a field stays in the nearest cache.
	values []value
	field  dedup
	// keys are those of the samples, one field after the other, and ends has where each field's end.
	keys []shard.Key
	ends []uint32
	// numbers has the place among the values for each of the keys, and then for each event.
	numbers []uint32
	// ranks has the number in the index for each of the values.
	ranks []uint32
	// kept are the values that may have a row, and keptRanks their places once they are sorted.
	kept      []value
	keptRanks []uint32
}

var indexers = sync.Pool{New: func() any { return new(indexer) }}

// build numbers the values of samples, all of whose fields have at least one. known may be nil.
func (x *index) build(s embedding.Samples, f *fieldTables, known *Admitted) {
	n := indexers.Get().(*indexer)
	defer indexers.Put(n)
	fields := len(f.plan.Fields)
	n.values = n.values[:0]
	n.numbers = n.numbers[:0]
	x.words = Grow(x.words, int(s.Offsets[s.N*fields]))
	n.byField(x.words, &s, fields)
	for field, end := range n.ends {
		n.number(n.keys[len(n.numbers):end], field)
	}
	x.starts = x.starts[:0]
	for i := range s.N + 1 {
		x.starts = append(x.starts, s.Offsets[i*fields])
	}
	x.numberEvents(n, &s.Events, f)
	for i := range n.values {
		v := &n.values[i]
		if v.key == emptyKey && f.plan.HasSequences() {
			v.field += f.empty
		} else if parts := f.plan.Fields[v.field]; len(parts) > 0 && parts[0].Key.Buckets > 0 {
			v.key = parts[0].Key.Row(v.key)
		}
	}
	sorted := n.sorted(f, known)
	x.values = Grow(x.values, len(sorted))
	copy(x.values, sorted)
	x.counts = Grow(x.counts, len(x.values))
	clear(x.counts)
	counts, ranks, numbers := x.counts, n.ranks, n.numbers
	for i, number := range numbers {
		rank := ranks[number]
		counts[rank]++
		numbers[i] = rank
	}
	renumber(x.words, x.words, numbers)
}

// sorted returns the values with the common ones, and without those that are known to have no row. It sets ranks.
func (n *indexer) sorted(f *fieldTables, known *Admitted) []value {
	if known == nil {
		n.values = append(n.values, f.common...)
		n.ranks = n.sort(n.ranks, n.values, f)
		return n.values
	}
	n.ranks = Grow(n.ranks, len(n.values))
	kept := append(n.kept[:0], f.common...)
	for i, v := range n.values {
		n.ranks[i] = f.commonAt[v.field]
	}
	n.keptRanks = known.candidates(n.keptRanks, n.values, f)
	for _, i := range n.keptRanks {
		if v := n.values[i]; known.fold(v, f) == v {
			n.ranks[i] = uint32(len(kept))
			kept = append(kept, v)
		}
	}
	n.kept = kept
	n.keptRanks = n.sort(n.keptRanks, kept, f)
	for i, at := range n.ranks {
		n.ranks[i] = n.keptRanks[at]
	}
	return kept
}

// byField sets keys and ends, and gives each word the place of its key. It reads the samples in their order, and has no
// branch on the number of a field's values.
func (n *indexer) byField(words []uint32, s *embedding.Samples, fields int) {
	n.keys = Grow(n.keys, len(words))
	n.ends = Grow(n.ends, fields)
	keys, next := n.keys, n.ends
	clear(next)
	clear(words)
	for i := range s.N {
		offsets := s.Offsets[i*fields:][:fields+1]
		for field := range next {
			words[offsets[field]] = uint32(field)<<1 | 1
			next[field] += uint32(offsets[field+1] - offsets[field])
		}
	}
	var total uint32
	for field, count := range next {
		next[field] = total
		total += count
	}
	var field uint32
	for o, k := range s.Keys[:len(words)] {
		first := words[o] & 1
		field = field&(first-1) | words[o]>>1
		at := next[field]
		next[field] = at + 1
		keys[at] = k
		words[o] = at<<1 | first
	}
}

// number appends the different values among some keys of a field, and the number of each key.
func (n *indexer) number(keys []shard.Key, field int) {
	offset := int32(len(n.values)) - 1
	n.field.collect(keys)
	values, numbers := n.values, n.numbers
	for _, k := range n.field.first[1:] {
		values = append(values, value{k, int32(field)})
	}
	for _, number := range n.field.Index {
		numbers = append(numbers, uint32(number+offset))
	}
	n.values, n.numbers = values, numbers
}

// findRows sets the keys and the occurrences of each table's rows, and the line of each value.
func (x *index) findRows(tables []tableRows, f *fieldTables) {
	x.lines = Grow(x.lines, len(x.values))
	x.ends = x.ends[:0]
	x.shared = f.sharesCommon
	lo, line := 0, 0
	for table := range tables {
		hi := sort.Search(len(x.values), func(i int) bool { return int(f.of[x.values[i].field]) > table })
		rows := &tables[table].unique
		x.findInTable(rows, lo, hi, line)
		x.ends = append(x.ends, hi)
		line += len(rows.Keys)
		lo = hi
	}
	x.direct = line == len(x.values)
	for i := lo; i < len(x.values); i++ {
		x.lines[i] = uint32(line) + uint32(x.values[i].field%f.empty)
	}
}

// findInTable is findRows for the values [lo, hi), whose rows begin at a line.
func (x *index) findInTable(rows *dedup, lo, hi, line int) {
	values, occurrences, lines := x.values[lo:hi], x.counts[lo:hi], x.lines[lo:hi]
	keys, counts := Grow(rows.Keys, len(values)), Grow(rows.Counts, len(values))
	last := -1
	for i, v := range values {
		if last >= 0 && keys[last] == v.key {
			counts[last] += occurrences[i]
			x.shared = x.shared || v.field != values[i-1].field
		} else {
			last++
			keys[last] = v.key
			counts[last] = occurrences[i]
		}
		lines[i] = uint32(line + last)
	}
	rows.Keys, rows.Counts = keys[:last+1], counts[:last+1]
}

// readCommon lets each value without a row read the common one of its field, and count for both.
func (x *index) readCommon(tables []tableRows, f *fieldTables) {
	x.rowless = x.rowless[:0]
	x.commonRows = Grow(x.commonRows, len(f.of))
	clear(x.commonRows)
	lo, first := 0, 0
	for table, hi := range x.ends {
		r := &tables[table]
		before := len(x.rowless)
		if len(f.plan.Tables[table].Common) > 0 {
			x.findRowless(r, lo, hi, first)
		}
		for _, i := range x.rowless[before:] {
			common := &x.commonRows[x.values[i].field]
			if *common == 0 {
				*common, _ = slices.BinarySearch(r.unique.Keys, f.commonOf(x.values[i]).key)
			}
			r.unique.Counts[*common] += x.counts[i]
			x.lines[i] = uint32(first + *common)
		}
		first += len(r.unique.Keys)
		lo = hi
	}
	x.direct = x.direct && len(x.rowless) == 0
}

// findRowless appends to rowless those of the values [lo, hi) of a table, whose rows begin at a line.
func (x *index) findRowless(r *tableRows, lo, hi, line int) {
	n := len(x.rowless)
	rowless := slices.Grow(x.rowless, hi-lo)[:n+hi-lo]
	for i, own := range x.lines[lo:hi] {
		rowless[n] = int32(lo + i)
		absent := 0
		if embedding.Absent(r.values[(int(own)-line)*r.width:]) { // compiled without a branch
			absent = 1
		}
		n += absent
	}
	x.rowless = rowless[:n]
}

// offsets returns those of the slot's data. The cache of records does not keep them, because they are seldom needed.
func (s *Slot) offsets() []int32 {
	if len(s.Data.Offsets) == 0 {
		s.Data.Offsets = Grow(s.Data.Offsets, s.Data.N*s.Data.Fields+1)
		s.Data.Offsets[0] = 0
		parallel.Divide(parallel.Parts(len(s.index.words)), s.Data.N, s, (*Slot).restoreOffsets)
	}
	return s.Data.Offsets
}

func (s *Slot) restoreOffsets(lo, hi int) {
	entry := lo * s.Data.Fields
	for o := s.index.starts[lo]; o < s.index.starts[hi]; o++ {
		entry += int(s.index.words[o] & 1)
		s.Data.Offsets[entry] = o + 1
	}
}
