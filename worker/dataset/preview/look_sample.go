package preview

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/random"
)

// sample collects drawn records up to a number of bytes. Each record has a random rank, and the lowest ranks stay. So the result
// depends neither on the order in which threads add records, nor on which of them are long.
type sample struct {
	bytesMax int

	mu      sync.Mutex // guards what follows
	records []sampled
	bytes   int
	// cutoff is the lowest rank that has been dropped.
	cutoff uint64
}

type sampled struct {
	place
	row   []string
	bytes int
}

// place is the number of a record's file, and how many records were left to draw from when its turn came.
type place struct {
	file uint64
	left int
}

func (p place) rank() uint64 { return random.Word(^p.file, uint64(p.left)) }

func newSample(records, bytesMax int) *sample {
	return &sample{bytesMax: bytesMax, records: make([]sampled, 0, records), cutoff: math.MaxUint64}
}

// takes removes the records that cannot stay, so that they need not be turned into texts.
func (s *sample) takes(records []int, placeOf func(record int) place) []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(records, func(record int) bool { return placeOf(record).rank() >= s.cutoff })
}

// add takes in the row of each record.
func (s *sample) add(rows [][]string, records []int, placeOf func(record int) place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, row := range rows {
		r := sampled{place: placeOf(records[i]), row: row}
		if r.rank() >= s.cutoff {
			continue
		}
		for _, cell := range row {
			r.bytes += len(cell)
		}
		s.records = append(s.records, r)
		s.bytes += r.bytes
	}
	if s.bytes > s.bytesMax+s.bytesMax/16 { // sorting after every addition would be slow
		s.thin()
		runtime.GC() // or the dropped texts would pile up to several times the sample
	}
}

// thin drops the highest ranks until the others fit. One record stays in any case.
func (s *sample) thin() {
	slices.SortFunc(s.records, func(a, b sampled) int { return cmp.Compare(a.rank(), b.rank()) })
	for last := len(s.records) - 1; last > 0 && s.bytes > s.bytesMax; last-- {
		s.cutoff = s.records[last].rank()
		s.bytes -= s.records[last].bytes
		s.records = slices.Delete(s.records, last, last+1)
	}
}

// rows returns the records in the order of their files. Nothing may be added any more.
func (s *sample) rows() [][]string {
	if s.bytes > s.bytesMax {
		s.thin()
	}
	slices.SortFunc(s.records, func(a, b sampled) int { return cmp.Or(cmp.Compare(a.file, b.file), cmp.Compare(b.left, a.left)) })
	rows := make([][]string, len(s.records))
	for i, r := range s.records {
		rows[i] = r.row
	}
	return rows
}
