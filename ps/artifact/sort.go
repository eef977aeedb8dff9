package artifact

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"os"
	"path/filepath"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/shard"
)

// sorter puts the rows of one table in one shard in the order of their keys. What
// does not fit into about so many bytes of memory goes to files, sorted, which are
// merged in the end.
type sorter struct {
	dir, name string // of the files
	memory    int64
	width     int
	most      int // rows in memory
	keys      []shard.Key
	weights   []float32
	order     []place // of the first so many rows in memory
	runs      []*os.File
}

// place is where the row of a key is in memory.
type place struct {
	key shard.Key
	row uint32
}

// runBuffer is the memory for one file while they are merged.
const runBuffer = 64 << 10

// begin prepares it for rows of the given width. The memory of those before is used
// again.
func (s *sorter) begin(width int) {
	s.width, s.most = width, int(min(math.MaxUint32, max(1, s.memory/int64(24+4*width))))
}

// add takes rows in any order.
func (s *sorter) add(keys []shard.Key, weights []float32) error {
	if len(weights) != len(keys)*s.width {
		return damaged("%d weights of %d rows, want %d of each", len(weights), len(keys), s.width)
	}
	for len(keys) > 0 {
		n := min(len(keys), s.most-len(s.keys))
		if len(s.keys) > s.most/16 { // a large table: growing by steps would copy it four times
			s.keys, s.weights = slices.Grow(s.keys, s.most-len(s.keys)), slices.Grow(s.weights, (s.most-len(s.keys))*s.width)
		}
		s.keys = append(s.keys, keys[:n]...)
		s.weights = append(s.weights, weights[:n*s.width]...)
		keys, weights = keys[n:], weights[n*s.width:]
		if len(s.keys) == s.most {
			if err := s.spill(); err != nil {
				return err
			}
		}
	}
	return nil
}

// each calls f for the rows in memory by key and empties it.
func (s *sorter) each(f func(k shard.Key, row []float32) error) error {
	s.sort()
	var rows []float32
	for some := range slices.Chunk(s.order, 64) {
		rows = rows[:0]
		for _, p := range some { // they lie anywhere, and a short loop waits for several at a time
			rows = append(rows, s.weights[int(p.row)*s.width:][:s.width]...)
		}
		for i, p := range some {
			if err := f(p.key, rows[i*s.width:][:s.width]); err != nil {
				return err
			}
		}
	}
	s.keys, s.weights, s.order = s.keys[:0], s.weights[:0], s.order[:0]
	return nil
}

// sort fills order. Keys are hashes, spread evenly from the least to the greatest: so they are dealt
// out to small parts of that range first, which takes one pass however many they are.
func (s *sorter) sort() {
	if len(s.order) == len(s.keys) {
		return
	}
	s.order = resized(s.order, len(s.keys))
	least, most := slices.Min(s.keys), slices.Max(s.keys)
	shift := max(0, bits.Len64(uint64(most-least))-min(bits.Len(uint(len(s.keys)/8)), 16))
	ends := make([]int, (most-least)>>shift+1)
	for _, k := range s.keys {
		ends[(k-least)>>shift]++
	}
	at := 0
	for i, n := range ends {
		ends[i] = at
		at += n
	}
	for i, k := range s.keys {
		end := &ends[(k-least)>>shift]
		s.order[*end] = place{k, uint32(i)}
		*end++
	}
	at = 0
	for _, end := range ends {
		slices.SortFunc(s.order[at:end], func(a, b place) int { return cmp.Compare(a.key, b.key) })
		at = end
	}
}

// spill writes the rows in memory to a file of their own.
func (s *sorter) spill() error {
	f, err := os.Create(filepath.Join(s.dir, fmt.Sprintf("run-%s%d", s.name, len(s.runs))))
	if err != nil {
		return fmt.Errorf("sort rows: %w", err)
	}
	s.runs = append(s.runs, f)
	w := bufio.NewWriterSize(f, 1<<20)
	var b []byte
	err = s.each(func(k shard.Key, row []float32) error {
		b = binary.LittleEndian.AppendUint64(b[:0], uint64(k))
		b = append(b, arrow.Float32Traits.CastToBytes(row)...)
		_, err := w.Write(b)
		return err
	})
	if err = errors.Join(err, w.Flush()); err != nil {
		return fmt.Errorf("sort rows: %w", err)
	}
	return nil
}

// finish calls f for all rows, by ascending key. No key may be there twice.
func (s *sorter) finish(f func(k shard.Key, row []float32) error) error {
	last, any := shard.Key(0), false
	ascending := func(k shard.Key, row []float32) error {
		if any && k <= last {
			return damaged("key %#x is there twice", uint64(k))
		}
		last, any = k, true
		return f(k, row)
	}
	if len(s.runs) == 0 {
		return s.each(ascending)
	}
	if len(s.keys) > 0 {
		if err := s.spill(); err != nil {
			return err
		}
	}
	return s.merge(ascending)
}

func (s *sorter) merge(f func(k shard.Key, row []float32) error) error {
	var runs []*run // by the key that they are at
	for _, file := range s.runs {
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return fmt.Errorf("sort rows: %w", err)
		}
		r := &run{in: bufio.NewReaderSize(file, runBuffer), raw: make([]byte, 8+4*s.width), row: make([]float32, s.width)}
		if err := r.next(); err != nil {
			return fmt.Errorf("sort rows: %w", err)
		}
		runs = append(runs, r)
	}
	byKey := func(a, b *run) int { return cmp.Compare(a.key, b.key) }
	slices.SortFunc(runs, byKey)
	for len(runs) > 0 {
		r := runs[0]
		if err := f(r.key, r.row); err != nil {
			return err
		}
		switch err := r.next(); {
		case err == io.EOF:
			runs = runs[1:]
		case err != nil:
			return fmt.Errorf("sort rows: %w", err)
		default:
			at, _ := slices.BinarySearchFunc(runs[1:], r, byKey)
			copy(runs, runs[1:1+at])
			runs[at] = r
		}
	}
	return nil
}

// close removes the files.
func (s *sorter) close() error {
	var errs []error
	for _, f := range s.runs {
		errs = append(errs, f.Close(), os.Remove(f.Name()))
	}
	s.runs = nil
	return errors.Join(errs...)
}

// run is one file that is merged, at one of its rows.
type run struct {
	in  *bufio.Reader
	raw []byte
	key shard.Key
	row []float32
}

func (r *run) next() error {
	if _, err := io.ReadFull(r.in, r.raw); err != nil {
		return err
	}
	r.key = shard.Key(binary.LittleEndian.Uint64(r.raw))
	copy(arrow.Float32Traits.CastToBytes(r.row), r.raw[8:])
	return nil
}
