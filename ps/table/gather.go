package table

import (
	"unsafe"

	"github.com/fathom-train/fathom/shard"
)

// gatherBlock is how many keys are looked up in the index before the first of
// their rows is read. A processor remembers the address translations of some four
// gigabytes. The index of a large table takes a tenth of the memory of its rows:
// by turns, it keeps them for as long as it is read.
const gatherBlock = 1024

// Gather writes the weights of keys, [len(keys), Width], those of Init where a
// key has no row, or what tells that it has to wait for one.
func (t *Table) Gather(dst []float32, keys []shard.Key) { t.GatherOr(dst, keys, t.initial) }

// initial writes what a key without a row reads as.
func (t *Table) initial(dst []float32, k shard.Key) {
	if !t.opens(k) {
		t.absent(dst)
		return
	}
	t.Init(dst, k)
}

// GatherOr is Gather, where absent writes the weights of keys without a row.
func (t *Table) GatherOr(dst []float32, keys []shard.Key, absent func(dst []float32, k shard.Key)) {
	var rows [gatherBlock]uint32
	for len(keys) > 0 {
		n := min(len(keys), gatherBlock)
		t.findAll(rows[:n], keys[:n])
		t.read(dst[:n*t.width], keys[:n], rows[:n], absent)
		dst, keys = dst[n*t.width:], keys[n:]
	}
}

// read writes the weights of keys whose rows were looked up.
func (t *Table) read(dst []float32, keys []shard.Key, rows []uint32, absent func(dst []float32, k shard.Key)) {
	var at [2][group]unsafe.Pointer
	lines := lines(min(4*t.width, t.stride), t.stride)
	next := t.ask(&at[0], rows, lines)
	for i := 0; len(keys) > 0; i++ {
		n := next
		next = t.ask(&at[(i+1)&1], rows[n:], lines)
		for j, mem := range at[i&1][:n] {
			out := dst[j*t.width : (j+1)*t.width : (j+1)*t.width]
			switch {
			case mem == nil:
				absent(out, keys[j])
			case t.runs != nil:
				t.unpack(out, t.floats(mem))
			case len(out) == 16:
				*(*[16]float32)(out) = *(*[16]float32)(mem)
			default:
				copy(out, t.floats(mem))
			}
		}
		dst, keys, rows = dst[n*t.width:], keys[n:], rows[n:]
	}
}

// ask asks for the first lines of a group's rows. It returns their number and
// leaves in at where they are, nil for none.
func (t *Table) ask(at *[group]unsafe.Pointer, rows []uint32, lines int) int {
	n := min(group, len(rows))
	for i, row := range rows[:n] {
		at[i] = nil
		if row != none {
			at[i] = t.at(row)
		}
	}
	prefetch(at, n, lines)
	return n
}

// findAll looks up the rows of keys, none where there is none.
func (t *Table) findAll(rows []uint32, keys []shard.Key) {
	t.index.guessAll(rows, keys)
	if t.rows == 0 || t.confirmsAll(rows, keys) {
		return
	}
	for i, row := range rows {
		if k := keys[i]; row != none && *t.key(row) != k {
			rows[i] = t.find(k, spread(k))
		}
	}
}

// confirmsAll reports whether all guesses have their keys, as they nearly always do. It reads the first row for a key without
// one, because without a branch its cache misses overlap.
func (t *Table) confirmsAll(rows []uint32, keys []shard.Key) bool {
	base, shift := t.base, t.rowBits&31
	behindRows := (t.stride<<shift + 7) &^ 7
	var differ shard.Key
	for i, k := range keys[:len(rows)] {
		has := (int64(rows[i]) - int64(none)) >> 63
		row := rows[i] & uint32(has)
		own := (*shard.Key)(unsafe.Add(base[row>>shift], behindRows+int(row&(1<<shift-1))*keyBytes))
		differ |= (*own ^ k) & shard.Key(has)
	}
	return differ == 0
}
