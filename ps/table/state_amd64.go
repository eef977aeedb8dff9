package table

import "github.com/fathom-train/fathom/compute/kernel"

// unpackVector unpacks the runs of a row, and returns how many numbers they have. Without vector code it returns 0.
func unpackVector(row, stored *float32, runs []run) int {
	switch kernel.Path() {
	case kernel.AVX512:
		return unpackWide(row, stored, runs)
	case kernel.AVX2:
		return unpackAVX2(row, stored, runs)
	}
	return 0
}

// packVector is its inverse, with at least so many draws of a stream. It also returns 0 if bytes would have to stand for a number
// that is not finite.
func packVector(stored, row *float32, runs []run, stream uint64, draws int) int {
	switch kernel.Path() {
	case kernel.AVX512:
		return packWide(stored, row, runs, stream, draws)
	case kernel.AVX2:
		return packAVX2(stored, row, runs, stream, draws)
	}
	return 0
}

//go:noescape
func unpackWide(row, stored *float32, runs []run) int

//go:noescape
func packWide(stored, row *float32, runs []run, stream uint64, draws int) int

//go:noescape
func unpackAVX2(row, stored *float32, runs []run) int

//go:noescape
func packAVX2(stored, row *float32, runs []run, stream uint64, draws int) int
