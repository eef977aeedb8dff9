//go:build !amd64

package table

func wide() bool { return false }

const noVector = "ps/table: BUG: no vector code"

func unpackWide(row, stored *float32, runs []run) int { panic(noVector) }

func packWide(stored, row *float32, runs []run, stream uint64, draws int) int { panic(noVector) }
