//go:build !linux

package engine

import "unsafe"

type region []byte

func mapMemory(n int) (region, error) {
	words := make([]uint64, (n+7)/8)
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(words))), n), nil
}

func (region) release() {}

func (region) populate() {}
