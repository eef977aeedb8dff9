package engine

import (
	"fmt"
	"syscall"
)

// region is mapped memory.
type region []byte

func mapMemory(n int) (region, error) {
	m, err := syscall.Mmap(-1, 0, n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("map %d bytes for the model: %w", n, err)
	}
	// Address translation takes most of the time of random accesses without huge pages. Advice only: a
	// kernel without them serves small ones.
	_ = syscall.Madvise(m, syscall.MADV_HUGEPAGE)
	return m, nil
}

func (m region) release() {
	if m == nil {
		return
	}
	if err := syscall.Munmap(m); err != nil {
		panic("fathom: BUG: unmap a model: " + err.Error())
	}
}

// populate faults the pages in without changing them. It goes backward, away from a writer that begins at the front, and
// in pieces, because a call keeps others from mapping memory.
func (m region) populate() {
	const populateWrite, piece = 23, 8 << 20 // MADV_POPULATE_WRITE
	for at := len(m) / piece * piece; at > 0; at -= piece {
		_ = syscall.Madvise(m[at:min(at+piece, len(m))], populateWrite) // advice only, and unknown before Linux 5.14
	}
}
