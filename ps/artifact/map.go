package artifact

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// mapFile maps a file that is not empty, for reading at random places.
func mapFile(f *os.File) ([]byte, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	b, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("map it into memory: %w; copy the model to a local disk", err)
	}
	_ = unix.Madvise(b, unix.MADV_RANDOM) // advice only: without it the kernel reads ahead
	return b, nil
}

// mapMemory returns memory outside the Go heap, where it would let as much garbage pile up beside it.
func mapMemory(n int) ([]byte, error) {
	return unix.Mmap(-1, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
}

func unmap(b []byte) error {
	if b == nil {
		return nil
	}
	return unix.Munmap(b)
}
