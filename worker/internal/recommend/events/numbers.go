package events

import (
	"math/bits"

	"github.com/fathom-train/fathom/worker/dataset"
)

// Numbers finds items by the keys of their ids. Counts list them in the order of their keys, which is also that of the slots. So filling
// it reads and writes memory in order, where a map would wait for every item.
type Numbers struct {
	keys []uint64
	// slots has 1 plus the number of an item, or 0. At most half are taken.
	slots []int32
}

// Numbers returns those of the items, with room for so many more.
func (c *Counts) Numbers(ids dataset.IDs, more int) *Numbers {
	x := &Numbers{keys: make([]uint64, 0, c.Len()), slots: make([]int32, 2*(c.Len()+more)+1)}
	for i := range int32(c.Len()) {
		x.Add(ids.Key(c.ID(i)))
	}
	return x
}

// Add gives a key the next number.
func (x *Numbers) Add(key uint64) {
	x.keys = append(x.keys, key)
	*x.slot(key) = int32(len(x.keys))
}

// Key returns that of a number.
func (x *Numbers) Key(n int32) uint64 { return x.keys[n] }

// Of returns the number of a key.
func (x *Numbers) Of(key uint64) (n int32, known bool) {
	n = *x.slot(key)
	return max(0, n-1), n > 0
}

func (x *Numbers) slot(key uint64) *int32 {
	at, _ := bits.Mul64(key, uint64(len(x.slots)))
	for x.slots[at] != 0 && x.keys[x.slots[at]-1] != key {
		if at++; at == uint64(len(x.slots)) {
			at = 0
		}
	}
	return &x.slots[at]
}
