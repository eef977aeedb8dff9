package table

import (
	"iter"
	"unsafe"
)

// Drain yields the rows as View.Block has them, and gives the page of each block back, so that whoever copies them never holds
// them twice. A block is valid until the next one. Afterwards the table can only be closed.
func (t *Table) Drain() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		v := t.View()
		defer v.Release()
		var block []byte
		for i := range v.Blocks() {
			block = v.Block(block[:0], i)
			t.pool.giveBack([]unsafe.Pointer{t.base[i]})
			if !yield(block) {
				return
			}
		}
	}
}
