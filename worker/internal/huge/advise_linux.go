package trainer

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// makeHuge is make for values without pointers that are read in a random order. It asks for huge pages, because translating
// the addresses would take longer than the reads.
func makeHuge[T float32 | recordPlace](n int64) []T {
	const hugePage = 2 << 20
	values := make([]T, n)
	start := unsafe.Pointer(unsafe.SliceData(values))
	bytes := unsafe.Slice((*byte)(start), uintptr(n)*unsafe.Sizeof(values[0]))
	bytes = bytes[min(len(bytes), int(-uintptr(start)%hugePage)):]
	bytes = bytes[:len(bytes)/hugePage*hugePage]
	// Both calls are only advice. The second drops the small pages of reused memory, which hold nothing but zeros.
	if len(bytes) > 0 && unix.Madvise(bytes, unix.MADV_HUGEPAGE) == nil {
		_ = unix.Madvise(bytes, unix.MADV_DONTNEED)
	}
	return values
}
