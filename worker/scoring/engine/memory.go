package engine

import "unsafe"

// allocate returns n zero values outside the Go heap. On the heap, the collector would let garbage grow to the
// size of the tables. T must not contain pointers.
func allocate[T any](n int) (region, []T, error) {
	if n == 0 {
		return nil, nil, nil
	}
	m, err := mapMemory(n * int(unsafe.Sizeof(*new(T))))
	if err != nil {
		return nil, nil, err
	}
	return m, unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(m))), n), nil
}
