//go:build !amd64

package table

func unpackVector(row, stored *float32, runs []run) int { return 0 }

func packVector(stored, row *float32, runs []run, stream uint64, draws int) int { return 0 }
