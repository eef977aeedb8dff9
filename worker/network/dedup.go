package network

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// dedup turns the keys of a batch's occurrences into the ascending list of
// different keys, how often each occurs, and the place of every occurrence's
// key in that list. Its buffers are reused from batch to batch.
type dedup struct {
	Keys   []shard.Key // ascending, unique
	Counts []uint32    // occurrences, by place in Keys
	Index  []int32     // place in Keys, by occurrence

	slots   []int32     // open addressing: place in first, 0 = free
	first   []shard.Key // unique keys in order of first occurrence, from 1
	met     []uint32    // occurrences, by place in first
	entries []entry     // the keys of first with their places
	sorter  keySorter
	place   []int32 // place in Keys, by place in first
}

// entry is a key with its place before a sort, and perhaps its field.
type entry struct {
	key       shard.Key
	at, field int32
}

// Build finds the different keys among keys.
func (d *dedup) Build(keys []shard.Key) {
	d.begin(len(d.first))
	d.Index = Grow(d.Index, len(keys))
	d.collect(d.Index, keys)
	n := len(d.first) - 1
	d.entries = Grow(d.entries, n)
	for i, k := range d.first[1:] {
		d.entries[i] = entry{key: k, at: int32(i + 1)}
	}
	d.Keys, d.Counts, d.place = Grow(d.Keys, n), Grow(d.Counts, n), Grow(d.place, 1+n)
	for at, e := range d.sorter.sort(d.entries) {
		d.Keys[at] = e.key
		d.Counts[at] = d.met[e.at]
		d.place[e.at] = int32(at)
	}
	place := d.place
	for o, i := range d.Index {
		d.Index[o] = place[i]
	}
}

// minSlots is the size of an empty table.
const minSlots = 1 << 10

// begin empties the hash table, and sizes it for an expected number of different keys. Most keys of a batch are repeated, so a
// table for all occurrences would not stay in the cache.
func (d *dedup) begin(expected int) {
	d.slots = Grow(d.slots, max(minSlots, 4<<bits.Len(uint(expected))))
	clear(d.slots)
	d.first = append(d.first[:0], 0)
	d.met = append(d.met[:0], 0)
}

// collect numbers the different keys from 1 in order of first occurrence, counts them, and writes the number of each
// occurrence to index. Further calls go on with the same numbers. The table grows when it is a quarter full.
func (d *dedup) collect(index []int32, keys []shard.Key) {
	for len(keys) > 0 {
		if 4*len(d.first) > len(d.slots) {
			d.enlarge()
		}
		n, known := min(len(keys), minSlots/4), len(d.first)
		d.first = slices.Grow(d.first, n)[:known+n]
		d.met = slices.Grow(d.met, n)[:known+n]
		clear(d.met[known:])
		known = int(number(index[:n], keys[:n], d.slots, d.first, d.met, int32(known)))
		d.first, d.met = d.first[:known], d.met[:known]
		keys, index = keys[n:], index[n:]
	}
}

// number is collect for keys that the table has room for, and returns the next number. No processor foresees which keys
// are new, so the loop does the same for all, and branches only on a collision.
func number(index []int32, keys []shard.Key, slots []int32, first []shard.Key, met []uint32, next int32) int32 {
	index, met = index[:len(keys)], met[:len(first)]
	for o, k := range keys {
		for at := slotOf(k); ; at++ {
			slot := &slots[at&uint64(len(slots)-1)]
			i := *slot
			free := (i - 1) >> 31
			if (first[i]^k)&^shard.Key(free) == 0 {
				i |= next & free
				*slot, index[o], first[next] = i, i, k
				met[i]++
				next -= free
				break
			}
		}
	}
	return next
}

// slotOf spreads the keys. They are hashes already, but those of one shard
// agree in their upper bits.
func slotOf(k shard.Key) uint64 { return (uint64(k) * 0x9e3779b97f4a7c15) >> 32 }

// enlarge doubles the table and enters the keys again.
func (d *dedup) enlarge() {
	d.slots = Grow(d.slots, 2*len(d.slots))
	clear(d.slots)
	mask := uint64(len(d.slots) - 1)
	for i, k := range d.first[1:] {
		at := slotOf(k) & mask
		for d.slots[at] != 0 {
			at = (at + 1) & mask
		}
		d.slots[at] = int32(i + 1)
	}
}

// keySorter has the memory for sorting keys.
type keySorter struct {
	sorted []entry
	starts []int32 // of the buckets
}

// sort returns the entries in ascending order, valid until the next call. A distribution by the leading bits leaves
// few keys out of order if they are hashes, and an insertion sort moves these.
func (d *keySorter) sort(entries []entry) []entry {
	d.sorted = Grow(d.sorted, len(entries))
	low := ^shard.Key(0)
	high := shard.Key(0)
	for _, e := range entries {
		low = min(low, e.key)
		high = max(high, e.key)
	}
	width := bits.Len(uint(len(entries) * 3 / 2))
	shift := max(0, bits.Len64(uint64(high-low))-width) & 63
	d.starts = Grow(d.starts, 1<<width)
	starts, s := d.starts, d.sorted
	clear(starts)
	for _, e := range entries {
		starts[(e.key-low)>>shift]++
	}
	var total, largest int32
	for b, c := range starts {
		starts[b], total, largest = total, total+c, max(largest, c)
	}
	for _, e := range entries {
		at := &starts[(e.key-low)>>shift]
		s[*at] = e
		*at++
	}
	if largest > 64 { // the keys are no hashes
		slices.SortFunc(s, func(a, b entry) int { return cmp.Compare(a.key, b.key) })
		return s
	}
	for i := 1; i < len(s); i++ {
		e, j := s[i], i
		for ; j > 0 && s[j-1].key > e.key; j-- {
			s[j] = s[j-1]
		}
		s[j] = e
	}
	return s
}

// Grow returns s with length n, reallocated only when its capacity is too small.
func Grow[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, n+n/4)
	}
	return s[:n]
}
