//go:build !linux

package trainer

func makeHuge[T float32 | recordPlace](n int64) []T { return make([]T, n) }
