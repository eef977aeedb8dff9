package optim

// withinVector is leadingWithin in whole vectors, for bounds whose bits are shifted left by one. It may count too few.
//
//go:noescape
func withinVector(x []float32, lo, hi uint32) int
