//go:build !amd64

package optim

// withinVector leaves all elements to the portable loop.
func withinVector(x []float32, lo, hi uint32) int { return 0 }
