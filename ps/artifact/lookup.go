package artifact

import (
	"bytes"
	"errors"
	"os"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// Look-ups read single rows from the mapped file, so that their cost does not depend on the size of the model.

// columnFormat is how the weights of a column are stored.
type columnFormat struct {
	precision    string
	width, bytes int // of a row
}

// storedRow is one row of the columns of a record batch.
type storedRow struct {
	columns [][]byte
	number  int
}

// decode writes the weights of a row to the beginning of dst.
func (t *tableFile) decode(dst []float32, row storedRow) {
	for c, f := range t.formats {
		codes := row.columns[c][row.number*f.bytes:][:f.bytes]
		if f.precision == embedding.F32 {
			copy(arrow.Float32Traits.CastToBytes(dst[:f.width]), codes)
		} else {
			embedding.Decode(f.precision, dst[:f.width], codes)
		}
		dst = dst[f.width:]
	}
}

// buffersOf returns the bytes of the keys of a record batch, and those of each column.
func buffersOf(rec arrow.Record) [][]byte {
	buffers := [][]byte{wire.Bytes(rec.Column(0).(*array.Uint64).Uint64Values())}
	for _, c := range rec.Columns()[1:] {
		var b []byte
		switch v := c.(*array.FixedSizeList).ListValues().(type) {
		case *array.Float32:
			b = arrow.Float32Traits.CastToBytes(v.Float32Values())
		case *array.Float16:
			b = arrow.Float16Traits.CastToBytes(v.Values())
		case *array.Uint8:
			b = v.Uint8Values()
		}
		buffers = append(buffers, b)
	}
	return buffers
}

// batchPlace has the offsets of a record batch's buffers in the file. There are none if another program has compressed them.
type batchPlace struct {
	rows    int
	offsets []int64
	bytes   int // from the first buffer to the end of the last
}

// movedTo returns the place of a batch of the same shape.
func (p batchPlace) movedTo(first int64) batchPlace {
	moved := batchPlace{rows: p.rows, bytes: p.bytes}
	for _, offset := range p.offsets {
		moved.offsets = append(moved.offsets, offset-p.offsets[0]+first)
	}
	return moved
}

// lastRead remembers what was read last from a file. The Arrow library copies the buffers of a record batch and does
// not tell where they were, but it reads them last and in one piece.
type lastRead struct {
	*os.File
	offset int64
	bytes  []byte
	// header is the first thing that was read of a batch. usual is that of the batch before, if the places of its buffers are certain.
	header, usual []byte
}

// errUsual keeps the library from reading a batch that has the header of the one before, and so its shape.
var errUsual = errors.New("a record batch like the one before")

// ReadAt implements io.ReaderAt.
func (r *lastRead) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.File.ReadAt(p, offset)
	r.offset, r.bytes = offset, p[:n]
	if r.header == nil {
		if r.header = bytes.Clone(r.bytes); err == nil && r.usual != nil && bytes.Equal(r.header, r.usual) {
			return 0, errUsual
		}
	}
	return n, err
}

// place finds the buffers in what was read last. Arrow aligns each to a multiple of 8 bytes.
func (r *lastRead) place(rows int, buffers [][]byte) batchPlace {
	p, at, filled := batchPlace{rows: rows}, 0, 0
	r.usual = nil
	for _, b := range buffers {
		for at < len(r.bytes) && !bytes.HasPrefix(r.bytes[at:], b) {
			at += 8
		}
		if at+len(b) > len(r.bytes) {
			return batchPlace{}
		}
		p.offsets = append(p.offsets, r.offset+int64(at))
		p.bytes = int(r.offset-p.offsets[0]) + at + len(b)
		at, filled = at+(len(b)+7)&^7, filled+(len(b)+7)&^7
	}
	if filled == len(r.bytes) { // else equal bytes may have been found in the padding
		r.usual = r.header
	}
	return p
}

// stored returns the buffers of a record batch, in the memory of reused if that has room.
func (t *tableFile) stored(i int, reused [][]byte) ([][]byte, error) {
	p := t.places[i]
	if p.offsets == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.record(i)
	}
	buffers := append(reused[:0], t.mapped[p.offsets[0]:][:8*p.rows])
	for _, offset := range p.offsets[1:] {
		buffers = append(buffers, t.mapped[offset:])
	}
	return buffers, nil
}

// absentRows are the keys of a look-up that have no row, with their places among all keys and the weights that they read as.
type absentRows struct {
	keys   []shard.Key
	places []int
	values []float32
}

// absentRooms keeps their memory. In data with a long tail, most keys have no row.
var absentRooms = sync.Pool{New: func() any { return new(absentRows) }}

// gather writes the weights of keys. It is fastest if they ascend.
func (t *tableFile) gather(keys []shard.Key, dst []float32) error {
	if t.compact != nil {
		t.compact.Gather(dst, keys)
		return nil
	}
	width := t.schema.Width()
	absent := absentRooms.Get().(*absentRows)
	defer absentRooms.Put(absent)
	absent.keys, absent.places = absent.keys[:0], absent.places[:0]
	err := t.lookUp(keys, func(n int, row storedRow) { t.decode(dst[n*width:], row) }, func(n int) {
		absent.keys = append(absent.keys, keys[n])
		absent.places = append(absent.places, n)
	})
	if err != nil || len(absent.keys) == 0 {
		return err
	}
	absent.values = slices.Grow(absent.values[:0], len(absent.keys)*width)[:len(absent.keys)*width]
	clear(absent.values)
	t.mu.Lock()
	t.absent.GatherAt(absent.values, absent.keys, t.updates)
	t.mu.Unlock()
	for i, n := range absent.places {
		copy(dst[n*width:], absent.values[i*width:][:width])
	}
	return nil
}

// find calls found for every key, by its place among keys, that has a row, and absent for the others.
func (t *tableFile) find(keys []shard.Key, found func(n int, row storedRow), absent func(n int)) (err error) {
	defer recovered(&err)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // the disk may fail, or the file be cut short
	var buffers [][]byte
	at := -1
	// The search for a key begins behind the key before, if that is a smaller one of the same record batch.
	var before shard.Key
	var behind int
	for n, k := range keys {
		if at < 0 || k < before || k > t.last[at] {
			i, _ := slices.BinarySearch(t.last, k)
			if i == len(t.last) {
				absent(n)
				continue
			}
			if i != at {
				if buffers, err = t.stored(i, buffers); err != nil {
					return err
				}
			}
			if at, before, behind = i, 0, 0; i > 0 {
				before = t.last[i-1] + 1
			}
		}
		stored := arrow.Uint64Traits.CastFromBytes(buffers[0])
		share := float64(k-before) / (float64(t.last[at]-before) + 1)
		j, ok := searchFrom(stored, uint64(k), behind+int(share*float64(len(stored)-behind)))
		before, behind = k, j
		if t.pages != nil {
			if err := t.checkLookUp(at, j, ok); err != nil {
				return err
			}
		}
		if ok {
			found(n, storedRow{buffers[1:], j})
		} else {
			absent(n)
		}
	}
	return nil
}

// searchFrom finds a key among ascending ones, beginning at a guess of its place. Keys are hashes, so a guess by their size is
// close, and fewer cache lines are read than in a search from the middle.
func searchFrom(keys []uint64, key uint64, guess int) (int, bool) {
	lo := min(guess, len(keys)-1)
	hi := lo + 1
	for step := 2; lo > 0 && keys[lo] > key; step *= 2 {
		lo, hi = max(0, lo-step), lo
	}
	for step := 2; hi < len(keys) && keys[hi-1] < key; step *= 2 {
		lo, hi = hi, min(len(keys), hi+step)
	}
	j, ok := slices.BinarySearch(keys[lo:hi], key)
	return lo + j, ok
}
