// Package numbering numbers keys in the order in which they come. It is several times as fast as a map.
package numbering

import (
	"sync"

	"github.com/fathom-train/fathom/shard"
)

// Keys gives numbers from 0 on. The zero value is empty.
type Keys struct {
	// All has the key of each number.
	All   []shard.Key
	slots []slot // at most half full
}

// largeSlots is the size from which the memory of the slots matters more than the time to grow them.
const largeSlots = 1 << 20

type slot struct {
	key   shard.Key
	after int32 // the number plus 1, and 0 in a free slot
}

func (m *Keys) slot(k shard.Key) *slot {
	for at := int(uint64(k) * 0x9e3779b97f4a7c15 >> 32); ; at++ {
		if s := &m.slots[at&(len(m.slots)-1)]; s.key == k || s.after == 0 {
			return s
		}
	}
}

// Find returns the number of a key, or -1.
func (m *Keys) Find(k shard.Key) int32 {
	if len(m.slots) == 0 {
		return -1
	}
	return m.slot(k).after - 1
}

// Add returns the number of a key, and gives a new key the next one.
func (m *Keys) Add(k shard.Key) int32 {
	if 2*len(m.All) >= len(m.slots) {
		growth := 4
		if len(m.slots) >= largeSlots {
			growth = 2
		}
		m.slots = make([]slot, max(1<<10, growth*len(m.slots)))
		for i, known := range m.All {
			*m.slot(known) = slot{known, int32(i + 1)}
		}
	}
	s := m.slot(k)
	if s.after == 0 {
		m.All = append(m.All, k)
		*s = slot{k, int32(len(m.All))}
	}
	return s.after - 1
}

// Bytes is the memory of the keys and their slots.
func (m *Keys) Bytes() int64 { return 8*int64(cap(m.All)) + 16*int64(len(m.slots)) }

// Reset forgets all keys, and keeps the memory.
func (m *Keys) Reset() {
	m.All = m.All[:0]
	clear(m.slots)
}

// spare keeps numberings that are done. Growing a new one takes longer than filling it.
var spare = sync.Pool{New: func() any { return new(Keys) }}

// Borrow returns an empty numbering, which may have the memory of an earlier one.
func Borrow() *Keys {
	m := spare.Get().(*Keys)
	m.Reset()
	return m
}

// Return ends the use of a numbering and of its All.
func (m *Keys) Return() { spare.Put(m) }

// UpTo returns the numbers from 0 to n-1.
func UpTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}
