package table

import (
	"encoding/binary"
	"fmt"
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

// With Schema.Sketch, the values that wait for a row are counted in a count-min sketch. A value has three counters, which it
// shares with others, and its count is the least of them. So it may get its row a little early, but not late, as long as
// nothing fades. The lines of the sketch (shard.LineOf) are the rows of the table of waiting values, and so are hashed,
// stored and moved between shards like any rows. A line whose counters are all zero has no row.
//
// The sketch does not grow while a job trains. A line that is crowded fades instead: all its counters go down by one, which
// forgets the values that have come once. Every change of a line follows from the keys in its range alone, and changes whose
// order depends on the sharding commute.

// Sketched reports whether the values that wait for a row are counted in a sketch.
func (s Schema) Sketched() bool { return s.Sketch > 0 }

// SameCounts reports whether two tables store the counts of their waiting values alike, or both have none.
func (s Schema) SameCounts(other Schema) bool {
	if s.Sketched() {
		return s.Sketch == other.Sketch && s.line() == other.line()
	}
	return !other.Sketched() && (s.MinCount > 1) == (other.MinCount > 1)
}

func (s Schema) line() shard.Line { return shard.LineFor(s.MinCount) }

func (t *Table) sketched() bool { return t.schema.Sketch > 0 }

// changeLine lets change work on the line with a key, which is empty if it has no row.
func (t *Table) changeLine(key shard.Key, change func(line)) {
	row, l := t.openLine(key, none)
	change(l)
	t.closeLine(key, row, l)
}

// openLine takes a line out of the hash, to be changed. guess may be its row.
func (t *Table) openLine(key shard.Key, guess uint32) (row uint32, l line) {
	lines := t.waiting
	if int64(guess) >= int64(lines.rows) { // lines may have left since the guess
		guess = none
	}
	row = lines.confirm(key, guess)
	if row == none {
		row = uint32(lines.rows)
		return row, lineAt(t.line, lines.create(key, spread(key)))
	}
	was := lines.claimRow(row)
	if was.term.Lo == 0 {
		was.term = lines.termOf(key, was.mem)
	}
	subtractTerm(&lines.hash, was.term)
	return row, lineAt(t.line, was.mem)
}

// closeLine puts an open line back into the hash, or removes it if it is empty.
func (t *Table) closeLine(key shard.Key, row uint32, l line) {
	lines := t.waiting
	term := lines.termOf(key, unsafe.Pointer(&l.words[0]))
	addTerm(&lines.hash, term)
	if int(row) < len(lines.terms) {
		lines.terms[row] = term
	}
	if l.empty() {
		lines.remove(row)
	}
}

// askLine prefetches the line of a value. The index of the lines is small enough to be in a cache.
func (t *Table) askLine(k shard.Key) {
	w := t.waiting
	if row := w.index.guess(spread(shard.LineOf(k, t.schema.Sketch))); row != none {
		at := [group]unsafe.Pointer{w.at(row)}
		prefetch(&at, 1, lines(w.stride, w.stride))
		prefetchOne(unsafe.Pointer(w.key(row)))
		if int(row) < len(w.terms) {
			prefetchOne(unsafe.Pointer(&w.terms[row]))
		}
	}
}

// tally is occurs for a table with a sketch.
func (t *Table) tally(k shard.Key, count uint32) (enough bool) {
	if !t.needsLine(count) {
		return count > 0
	}
	t.changeLine(shard.LineOf(k, t.schema.Sketch), func(l line) { enough = l.tally(k, count, t.schema.MinCount) })
	return enough
}

// needsLine reports whether the sketch decides if so many occurrences are enough. Later epochs count nothing.
func (t *Table) needsLine(count uint32) bool { return count > 0 && count < t.schema.MinCount }

// tallied returns the count of a value in the sketch, and whether its line has a row.
func (t *Table) tallied(k shard.Key) (count uint32, hasLine bool) {
	key := shard.LineOf(k, t.schema.Sketch)
	row := t.waiting.find(key, spread(key))
	if row == none {
		return 0, false
	}
	return lineAt(t.line, t.waiting.at(row)).count(k), true
}

// uncount makes a value that has lost its row wait anew, or its next occurrence would bring the row back. One counter is
// enough for that, and the fewest other values lose their counts with it.
func (t *Table) uncount(k shard.Key) {
	if !t.sketched() {
		return
	}
	if n, _ := t.tallied(k); n > 0 {
		t.changeLine(shard.LineOf(k, t.schema.Sketch), func(l line) { l.set(l.places(k)[0], 0) })
	}
}

// fadeLines lets one in so many lines fade, which are drawn by the step. A sketch knows no ages, so that is how its counts expire.
func (t *Table) fadeLines(step, oneIn uint64) {
	lines := t.waiting
	stream := random.Stream(t.seed, random.Rounding, step, uint64(lines.schema.ID), 0)
	for n := uint32(lines.rows); n > 0; n-- { // backwards, because the last row takes the place of one that leaves
		if key := *lines.key(n - 1); random.Below(stream, uint64(key), oneIn) == 0 {
			t.changeLine(key, line.fade)
		}
	}
	lines.trim()
}

// InheritCounts adds the counts for a range of keys to the sketch. They are a block of the waiting values of a table with
// another schema, which may count exactly or in a sketch of any size. The order of the blocks does not matter.
func (t *Table) InheritCounts(from Schema, block []byte, keys shard.Range) error {
	for row := range slices.Chunk(block, BlockRow(from.WaitingFloats())) {
		k := shard.Key(binary.LittleEndian.Uint64(row))
		switch {
		case !keys.Contains(k):
		case !from.Sketched():
			count := binary.LittleEndian.Uint32(row[keyBytes:])
			t.changeLine(shard.LineOf(k, t.schema.Sketch), func(l line) { l.setCount(k, count) })
		case shard.LineNumber(k) >= uint64(from.Sketch):
			return fmt.Errorf("table %q: line %#x is not in a sketch of %d lines in each part", from.Name, uint64(k), from.Sketch)
		default:
			t.inheritLine(k, from.Sketch, lineAt(from.line(), unsafe.Pointer(&row[keyBytes])))
		}
	}
	return nil
}

// inheritLine merges a line of a sketch with so many in each part into all lines that have some of its keys.
func (t *Table) inheritLine(key shard.Key, partLines int, old line) {
	number := shard.LineNumber(key)
	was := uint64(partLines)
	now := uint64(t.schema.Sketch)
	for n := number * now / was; n*was < (number+1)*now; n++ {
		t.changeLine(key-shard.Key(number)+shard.Key(n), func(l line) {
			if l.Line == old.Line && l.reaching(0) == 0 {
				copy(l.words, old.words)
			} else {
				l.merge(old)
			}
		})
	}
}

// sampledLines is from how many lines estimateValues estimates.
const sampledLines = 128

// estimate is what estimateValues has returned for the sketch with a hash.
type estimate struct {
	of     [2]uint64
	values int
}

// sketchedValues is estimateValues, which is kept until the sketch changes. Every heartbeat of a server asks for it.
func (t *Table) sketchedValues() int {
	last := t.estimated.Load()
	if last == nil || last.of != t.waiting.hash {
		last = &estimate{t.waiting.hash, t.estimateValues()}
		t.estimated.Store(last)
	}
	return last.values
}

// estimateValues estimates how many values the sketch has counted, from the share of its counters that are still zero.
func (t *Table) estimateValues() int {
	lines := t.waiting.rows
	sample := min(lines, sampledLines)
	if sample == 0 {
		return 0
	}
	zeros := sample * t.line.Counters
	var rows [sampledLines]uint32
	for i := range sample {
		rows[i] = uint32(i * lines / sample)
	}
	t.waiting.askWhole(rows[:sample])
	for _, row := range rows[:sample] {
		zeros -= lineAt(t.line, t.waiting.at(row)).reaching(0)
	}
	load := kernel.Ln(float64(sample*t.line.Counters) / float64(max(zeros, 1)))
	return int(load * float64(lines*t.line.Counters) / probes)
}

// sketchCost is what a budget charges each region for the sketch. Lines are never evicted, so all count from the beginning.
func (t *Table) sketchCost() int64 {
	if !t.sketched() {
		return 0
	}
	return int64(t.schema.Sketch) * (shard.Parts / shard.Regions) * t.waiting.cost()
}
