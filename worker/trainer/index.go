package trainer

import (
	"slices"
	"sort"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/gemm"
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
	// values are numbered field by field, so that the hash table of a field stays in the nearest cache. keys are those of
	// one field, and places says where each occurs.
	values []value
	field  dedup
	keys   []shard.Key
	places []int32
	// ranks has the number in the index for each of the values.
	ranks []uint32
	// kept are the values that may have a row, and keptRanks their places once they are sorted.
	kept      []value
	keptRanks []uint32
}

var indexers = sync.Pool{New: func() any { return new(indexer) }}

// build numbers the values of samples, all of whose fields have at least one. known may be nil.
func (x *index) build(s embedding.Samples, f *fieldTables, known *admitted) {
	n := indexers.Get().(*indexer)
	defer indexers.Put(n)
	fields := len(f.plan.Fields)
	n.values = n.values[:0]
	x.words = grow(x.words, int(s.Offsets[s.N*fields]))
	for field := range fields {
		n.numberField(x.words, &s, field, fields)
	}
	for _, first := range s.Offsets[:s.N*fields] {
		x.words[first] |= 1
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
		} else if parts := f.plan.Fields[v.field]; len(parts) > 0 {
			v.key = parts[0].Key.Row(v.key)
		}
	}
	sorted := n.sorted(f, known)
	x.values = grow(x.values, len(sorted))
	copy(x.values, sorted)
	x.counts = grow(x.counts, len(x.values))
	clear(x.counts)
	counts, ranks, words := x.counts, n.ranks, x.words
	for o, w := range words {
		rank := ranks[w>>1]
		counts[rank]++
		words[o] = rank<<1 | w&1
	}
}

// sorted returns the values with the common ones, and without those that are known to have no row. It sets ranks.
func (n *indexer) sorted(f *fieldTables, known *admitted) []value {
	if known == nil {
		n.values = append(n.values, f.common...)
		n.ranks = n.sort(n.ranks, n.values, f)
		return n.values
	}
	n.ranks = grow(n.ranks, len(n.values))
	kept := append(n.kept[:0], f.common...)
	for i, v := range n.values {
		if known.fold(v, f) == v {
			n.ranks[i] = uint32(len(kept))
			kept = append(kept, v)
		} else {
			n.ranks[i] = f.commonAt[v.field]
		}
	}
	n.kept = kept
	n.keptRanks = n.sort(n.keptRanks, kept, f)
	for i, at := range n.ranks {
		n.ranks[i] = n.keptRanks[at]
	}
	return kept
}

// numberField sets the words of one field of all samples, without their marks.
func (n *indexer) numberField(words []uint32, s *embedding.Samples, field, fields int) {
	keys, places := n.keys[:0], n.places[:0]
	for entry := field; entry < s.N*fields; entry += fields {
		for o := s.Offsets[entry]; o < s.Offsets[entry+1]; o++ {
			keys = append(keys, s.Keys[o])
			places = append(places, o)
		}
	}
	n.keys, n.places = keys, places
	numbers, offset := n.number(keys, field)
	for i, o := range places {
		words[o] = uint32(numbers[i]+offset) << 1
	}
}

// number appends the different values among some keys of a field. A key's place among all values is its number plus the offset.
func (n *indexer) number(keys []shard.Key, field int) (numbers []int32, offset int32) {
	offset = int32(len(n.values)) - 1
	n.field.collect(keys)
	for _, k := range n.field.first[1:] {
		n.values = append(n.values, value{k, int32(field)})
	}
	return n.field.Index, offset
}

// findRows sets the keys and the occurrences of each table's rows, and the line of each value.
func (x *index) findRows(tables []tableRows, f *fieldTables) {
	x.lines = grow(x.lines, len(x.values))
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
	keys, counts := grow(rows.Keys, len(values)), grow(rows.Counts, len(values))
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
	x.commonRows = grow(x.commonRows, len(f.of))
	clear(x.commonRows)
	lo, first := 0, 0
	for table, hi := range x.ends {
		r := &tables[table]
		for i := lo; i < hi && len(f.plan.Tables[table].Common) > 0; i++ {
			if !embedding.Absent(r.values[(int(x.lines[i])-first)*r.width:]) {
				continue
			}
			common := &x.commonRows[x.values[i].field]
			if *common == 0 {
				*common, _ = slices.BinarySearch(r.unique.Keys, f.commonOf(x.values[i]).key)
			}
			r.unique.Counts[*common] += x.counts[i]
			x.lines[i] = uint32(first + *common)
			x.rowless = append(x.rowless, int32(i))
		}
		first += len(r.unique.Keys)
		lo = hi
	}
	x.direct = x.direct && len(x.rowless) == 0
}

// offsets returns those of the slot's data. The cache of records does not keep them, because they are seldom needed.
func (s *slot) offsets() []int32 {
	if len(s.data.Offsets) == 0 {
		s.data.Offsets = grow(s.data.Offsets, s.data.N*s.data.Fields+1)
		s.data.Offsets[0] = 0
		gemm.Divide(gemm.Parts(len(s.index.words)), s.data.N, s, (*slot).restoreOffsets)
	}
	return s.data.Offsets
}

func (s *slot) restoreOffsets(lo, hi int) {
	entry := lo * s.data.Fields
	for o := s.index.starts[lo]; o < s.index.starts[hi]; o++ {
		entry += int(s.index.words[o] & 1)
		s.data.Offsets[entry] = o + 1
	}
}
