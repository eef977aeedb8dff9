package table

import "github.com/fathom-train/fathom/compute/kernel"

func wide() bool { return kernel.Path() == kernel.AVX512 }

// unpackWide unpacks the runs of a row, and returns how many numbers they have.
//
//go:noescape
func unpackWide(row, stored *float32, runs []run) int

// packWide is its inverse, with at least so many draws of a stream. It returns 0 if bytes would have to stand for a number
// that is not finite.
//
//go:noescape
func packWide(stored, row *float32, runs []run, stream uint64, draws int) int
