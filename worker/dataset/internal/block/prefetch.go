package block

import (
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
)

// A shuffled row is two memory accesses away: one to its index or its offsets, and one to each key.

// prefetched is the number of fields that are prefetched of a row.
const prefetched = 64

// PrefetchIndex brings the label and the index or offsets of row r into the processor's cache.
func (b *Block) PrefetchIndex(r int) {
	prefetch(b.Labels, r, r+1)
	prefetch(b.Index, r*b.Fields, (r+1)*b.Fields)
	prefetch(b.Offsets, r*b.Fields, (r+1)*b.Fields+1)
}

// PrefetchKeys does so with its keys, some time after PrefetchIndex.
func (b *Block) PrefetchKeys(r int) {
	if b.Index == nil {
		lo, hi := r*b.Fields, (r+1)*b.Fields
		if b.Offsets != nil {
			lo, hi = int(b.Offsets[lo]), int(b.Offsets[hi])
		}
		prefetch(b.Keys, lo, hi)
		prefetch(b.Weights, lo, hi)
		return
	}
	var at [prefetched]int32
	first := b.First[:min(b.Fields, prefetched)]
	for f, i := range b.Index[r*b.Fields:][:len(first)] {
		at[f] = first[f] + int32(i)
	}
	kernel.FetchRows(words(b.Keys), 2, at[:len(first)])
}

// prefetch asks for the beginning, the middle and the end of s[lo:hi], unless s is empty.
func prefetch[T any](s []T, lo, hi int) {
	size := int(unsafe.Sizeof(s[0]))
	first, last := int32(lo*size/4), int32((hi-1)*size/4)
	kernel.FetchRows(words(s), 1, []int32{first, first + (last-first)/2, last})
}

// words returns the memory of a slice as FetchRows takes it.
func words[T any](s []T) []float32 {
	n := len(s) * int(unsafe.Sizeof(s[0])) / 4
	if n == 0 {
		return nil
	}
	return unsafe.Slice((*float32)(unsafe.Pointer(&s[0])), n)
}
