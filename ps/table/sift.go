package table

import (
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// In the first epoch of a long-tailed log, most keys of a step have no row, and are only counted. They are sifted out before
// the update, so that they cost nothing there. Keys ascend and a line of the sketch counts a range of them, so each line is
// found, copied for views and hashed once, however many of its values a step has.

// sifter is the memory of sift.
type sifter struct {
	// passes says for each key whether the update gets it.
	passes []bool
	// rowless has the places of the keys that are counted.
	rowless []int32
	// lines has the line of each of those, and rows is room for the rows of keys or of lines.
	lines []shard.Key
	rows  []uint32

	// These are what passes.
	keys   []shard.Key
	counts []uint32
	g      []float32
}

// sift counts the occurrences of ascending keys that have no row, and returns the arguments without those that go on waiting.
// Its results are valid until the next call.
func (t *Table) sift(keys []shard.Key, counts []uint32, g []float32, step optim.Step) ([]shard.Key, []uint32, []float32) {
	s := &t.sifter
	s.passes = slices.Grow(s.passes[:0], len(keys))[:len(keys)]
	s.rows = slices.Grow(s.rows[:0], len(keys))[:len(keys)]
	s.rowless = s.rowless[:0]
	t.findAll(s.rows, keys)
	for i, row := range s.rows {
		s.passes[i] = true
		if row == none && !t.opens(keys[i]) {
			s.rowless = append(s.rowless, int32(i))
		}
	}
	if len(s.rowless) == 0 {
		return keys, counts, g
	}
	if t.sketched() {
		t.tallyAll(keys, counts)
	} else {
		t.waitAll(keys, counts, step)
	}
	s.keys = s.keys[:0]
	s.counts = s.counts[:0]
	s.g = s.g[:0]
	for i, passes := range s.passes {
		if passes {
			s.keys = append(s.keys, keys[i])
			s.counts = append(s.counts, counts[i])
			s.g = append(s.g, g[i*t.width:][:t.width]...)
		}
	}
	return s.keys, s.counts, s.g
}

// waitAll counts the sifter's rowless keys exactly.
func (t *Table) waitAll(keys []shard.Key, counts []uint32, step optim.Step) {
	s := &t.sifter
	for n, i := range s.rowless {
		if next := n + updateGroup; next < len(s.rowless) {
			t.askWaiting(keys[s.rowless[next]])
		}
		step.Count = counts[i]
		s.passes[i] = t.occurs(keys[i], spread(keys[i]), &step)
	}
}

// tallyAll counts the sifter's rowless keys in the sketch.
func (t *Table) tallyAll(keys []shard.Key, counts []uint32) {
	s := &t.sifter
	s.lines = s.lines[:0]
	counted := s.rowless[:0]
	for _, i := range s.rowless {
		s.passes[i] = counts[i] > 0
		if t.needsLine(counts[i]) {
			counted = append(counted, i)
			s.lines = append(s.lines, shard.LineOf(keys[i], t.schema.Sketch))
		}
	}
	guesses := s.rows[:len(counted)]
	t.waiting.index.guessAll(guesses, s.lines)
	asked := 0
	for n := 0; n < len(counted); {
		for asked < min(n+updateGroup, len(counted)) {
			asked += t.waiting.askRows(guesses[asked:])
		}
		key := s.lines[n]
		row, l := t.openLine(key, guesses[n])
		for ; n < len(counted) && s.lines[n] == key; n++ {
			i := counted[n]
			s.passes[i] = l.tally(keys[i], counts[i], t.schema.MinCount)
		}
		t.closeLine(key, row, l)
	}
}

// askRows prefetches the first group of some rows with their keys and hashes, and returns the size of that group.
func (t *Table) askRows(rows []uint32) int {
	rows = rows[:min(updateGroup, len(rows))]
	var at, others [group]unsafe.Pointer
	n := 0
	for _, row := range rows {
		if row == none {
			continue
		}
		at[n] = t.at(row)
		others[2*n] = unsafe.Pointer(t.key(row))
		others[2*n+1] = others[2*n]
		if int(row) < len(t.terms) {
			others[2*n+1] = unsafe.Pointer(&t.terms[row])
		}
		n++
	}
	prefetch(&at, n, lines(t.stride, t.stride))
	prefetch(&others, 2*n, 1)
	return len(rows)
}
