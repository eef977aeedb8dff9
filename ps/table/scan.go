package table

import (
	"math"
	"math/bits"
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/shard"
)

// Scan calls f for the rows from number lo to before hi, in the order of their
// creation. A row is the weights only, and must not be kept or changed.
func (t *Table) Scan(lo, hi int, f func(k shard.Key, weights []float32)) {
	var rows [gatherBlock]uint32
	for hi = min(hi, t.rows); lo < hi; lo += len(rows) {
		for i := range rows {
			rows[i] = uint32(lo + i)
		}
		t.scan(rows[:min(len(rows), hi-lo)], func(i int, weights []float32) { f(*t.key(rows[i]), weights) })
	}
}

// ScanKeys is Scan for keys that all have a row.
func (t *Table) ScanKeys(keys []shard.Key, f func(k shard.Key, weights []float32)) {
	var rows [gatherBlock]uint32
	for some := range slices.Chunk(keys, len(rows)) {
		t.findAll(rows[:len(some)], some)
		t.scan(rows[:len(some)], func(i int, weights []float32) { f(some[i], weights) })
	}
}

func (t *Table) scan(rows []uint32, f func(i int, weights []float32)) {
	var led []float32
	var ahead [group]unsafe.Pointer
	for i, n := range rows {
		if i%group == 0 && i+group < len(rows) {
			t.ask(&ahead, rows[i+group:], lines(min(4*t.width, t.stride), t.stride))
		}
		if !t.lazy {
			f(i, t.Whole(t.floats(t.at(n)))[:t.width:t.width])
			continue
		}
		at := i % ledRows
		if at == 0 {
			led = led[:0]
			for _, n := range rows[i:min(i+ledRows, len(rows))] {
				led = append(led, t.Whole(t.floats(t.at(n)))...)
			}
			t.LeadRows(led, t.now)
		}
		f(i, led[at*t.wholeFloats:][:t.width:t.width])
	}
}

// SortedKeys returns the keys of all rows. They are hashes, so one pass deals them out to small ranges, which are sorted alone.
func (t *Table) SortedKeys() []shard.Key {
	rows, least, most := uint32(t.rows), shard.Key(math.MaxUint64), shard.Key(0)
	for n := range rows {
		least, most = min(least, *t.key(n)), max(most, *t.key(n))
	}
	shift := max(0, bits.Len64(uint64(most-least))-min(bits.Len32(rows/4), 18))
	keys, ends := make([]shard.Key, rows), make([]uint32, (most-least)>>shift+1)
	for n := range rows {
		ends[(*t.key(n)-least)>>shift]++
	}
	var at uint32
	for i, n := range ends {
		ends[i], at = at, at+n
	}
	for n := range rows {
		end := &ends[(*t.key(n)-least)>>shift]
		keys[*end] = *t.key(n)
		*end++
	}
	at = 0
	for _, end := range ends {
		slices.Sort(keys[at:end])
		at = end
	}
	return keys
}
