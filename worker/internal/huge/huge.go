// Package huge allocates large slices on huge pages. With small pages, filling a slice takes a page fault for every 4 KiB,
// and translating the addresses of random reads takes longer than the reads.
package huge

import (
	"slices"
	"unsafe"
)

const page = 2 << 20

// Make is make for values without pointers.
func Make[T any](n int) []T {
	values := make([]T, n)
	if pages := pagesOf(values); len(pages) > 0 {
		advise(pages)
	}
	return values
}

// Room returns an empty slice with room for n values without pointers, in the memory of another one if that suffices.
func Room[T any](values []T, n int) []T {
	if n <= cap(values) {
		return values[:0]
	}
	return Make[T](max(n, cap(values)+cap(values)/4))[:0]
}

// Populate has the system provide the pages of a slice now, so that its first writer need not wait for them. It changes no value.
func Populate[T any](values []T) {
	for pages := range slices.Chunk(pagesOf(values), page) { // a long call would keep others from mapping memory
		populate(pages)
	}
}

// pagesOf returns the whole huge pages within a slice.
func pagesOf[T any](values []T) []byte {
	start := unsafe.Pointer(unsafe.SliceData(values))
	bytes := unsafe.Slice((*byte)(start), uintptr(len(values))*unsafe.Sizeof(values[0]))
	bytes = bytes[min(len(bytes), int(-uintptr(start)%page)):]
	return bytes[:len(bytes)/page*page]
}
