package network

import (
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/parallel"
)

// Most occurrences in a step repeat a few values. If the model reads whole rows as they are, the different values of a group of
// lanes are numbered once (indexer.go, recall.go), and everything but the gather and the scatter (lines.go) then works on these.

// index has the samples of a slot as numbers of values. The slot's data have their weights.
type index struct {
	// words has for each occurrence twice the number of its value, plus 1 if it is the first of its field in the sample.
	// The events of histories follow the samples (events.go).
	words []uint32
	// starts has the first word of each sample, and then the end.
	starts []int32
	// The list belongs to the first slot of the group, which has it in own.
	*valueList
	own valueList
}

// valueList has the different values of a group of slots. They ascend by table and key, and have the keys of their rows.
type valueList struct {
	values []value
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

// findRows sets the keys and the occurrences of each table's rows, and the line of each value.
func (x *valueList) findRows(tables []tableRows, f *fieldTables) {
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
func (x *valueList) findInTable(rows *dedup, lo, hi, line int) {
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
func (x *valueList) readCommon(tables []tableRows, f *fieldTables) {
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
func (x *valueList) findRowless(r *tableRows, lo, hi, line int) {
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
