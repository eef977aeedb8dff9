// Package huge allocates large slices on huge pages. With small pages, filling a slice takes a page fault for every 4 KiB,
// and translating the addresses of random reads takes longer than the reads.
package huge

import "unsafe"

const page = 2 << 20

// Make is make for values without pointers.
func Make[T any](n int) []T {
	values := make([]T, n)
	start := unsafe.Pointer(unsafe.SliceData(values))
	bytes := unsafe.Slice((*byte)(start), uintptr(n)*unsafe.Sizeof(values[0]))
	bytes = bytes[min(len(bytes), int(-uintptr(start)%page)):]
	if len(bytes) >= page {
		advise(bytes[:len(bytes)/page*page])
	}
	return values
}
