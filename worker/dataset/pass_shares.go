package dataset

import "github.com/fathom-train/fathom/worker/dataset/internal/source"

// The units of a piece are divided into shares, each of which one thread decodes in order.

const (
	// sharesEach is how many shares a thread gets where they cost little to begin, so that the threads end together.
	sharesEach = 4
	// A share of a Parquet or Arrow file begins by reading dictionaries, and one of a file in a store with new requests. They
	// have at least so many units.
	tableUnitsMin, remoteTextUnitsMin, remoteTableUnitsMin = 4, runUnits, 4 * runUnits
)

// DecodingBytes is about how much memory the threads of a worker take while they decode records of so many values.
func DecodingBytes(values int) uint64 {
	const valueBytes = 64 // its text, three times over, and its key on the way to a block
	return uint64(source.Decoders()) * source.BlockRows * uint64(values) * valueBytes
}

// sharesOf divides the runs of a piece for so many threads.
func (p *Pass) sharesOf(runs []run, threads int) [][]run {
	var units int
	var remote, table bool
	for _, r := range runs {
		units += r.N
		remote = remote || p.files[r.File].remote()
		table = table || len(r.Marks) == 0 && p.set.teacher == nil
	}
	var shares int
	switch {
	case remote && table:
		shares = min(threads, units/remoteTableUnitsMin)
	case remote:
		shares = min(threads, units/remoteTextUnitsMin)
	case table:
		shares = min(threads, units/tableUnitsMin)
	default:
		shares = min(threads*sharesEach, units)
	}
	return divideRuns(runs, units, max(1, shares))
}

// divideRuns cuts runs of so many units in all into equal shares.
func divideRuns(runs []run, units, shares int) [][]run {
	all := make([][]run, shares)
	share, before := 0, 0
	for _, r := range runs {
		for lo := 0; lo < r.N; {
			end := (share+1)*units/shares - before
			hi := min(end, r.N)
			all[share] = append(all[share], run{File: r.File, Number: r.Number + lo, Run: r.Part(lo, hi)})
			if hi == end {
				share++
			}
			lo = hi
		}
		before += r.N
	}
	return all
}
