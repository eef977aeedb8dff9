package engine

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/scoring/internal/mapped"
)

// layoutVersion is part of the names of cached files. Raise it when the layout or the packing of rows changes.
const layoutVersion = 1

// shape is the room for rows: how many at most, and of how many elements.
type shape struct{ most, width int }

// layout places a few sets of rows in one piece of memory or one file. A cache line with the number of rows of each comes first.
// Then each has its others and its buckets.
type layout []shape

// place returns the rows with their offsets, but without memory, and the size of all.
func (l layout) place() (all []*rows, size int) {
	size = bucketBytes
	for _, s := range l {
		r := &rows{shape: s, homes: uint64(s.most/bucketMean + 1), othersAt: size}
		r.bucketsAt = size + (4*s.most*(s.width-1)+bucketBytes-1)&^(bucketBytes-1)
		all, size = append(all, r), r.bucketsAt+bucketBytes*r.bucketsMax()
	}
	return all, size
}

// bucketsMax allows for the worst case, in which all keys overflow past the last home. Unwritten ones take no memory or disk.
func (r *rows) bucketsMax() int { return int(r.homes) + r.most/bucketKeys + 1 }

// write writes the rows that fill adds. It needs no memory for them.
func (l layout) write(to io.WriterAt, fill func([]*filling) error) error {
	at := func(offset, size int) *bufio.Writer {
		return bufio.NewWriterSize(io.NewOffsetWriter(to, int64(offset)), min(size, 256<<10))
	}
	var all []*filling
	placed, size := l.place()
	for _, r := range placed {
		all = append(all, &filling{rows: r, toOthers: at(r.othersAt, size), toBuckets: at(r.bucketsAt, size)})
	}
	if err := fill(all); err != nil {
		return err
	}
	var header []byte
	for _, f := range all {
		for f.at < int(f.homes) || f.keys > 0 {
			f.next()
		}
		if err := cmp.Or(f.toOthers.Flush(), f.toBuckets.Flush()); err != nil {
			return err
		}
		header = binary.LittleEndian.AppendUint32(header, uint32(f.n))
	}
	_, err := to.WriteAt(header, 0)
	return err
}

// view returns the rows that write has written. file is nil unless it has these bytes.
func (l layout) view(b []byte, file *mapped.File) []*rows {
	all, _ := l.place()
	for i, r := range all {
		r.n, r.file = int(binary.LittleEndian.Uint32(b[4*i:])), file
		r.others = unsafe.Slice((*float32)(unsafe.Pointer(&b[r.othersAt])), r.most*(r.width-1))
		r.buckets = unsafe.Slice((*bucket)(unsafe.Pointer(&b[r.bucketsAt])), r.bucketsMax())
	}
	return all
}

// filling adds rows, by ascending key. Its writers keep their errors until they are flushed.
type filling struct {
	*rows
	toOthers, toBuckets *bufio.Writer
	bucket              bucket
	at, keys            int // the number of that bucket, and how many keys it has
	last                shard.Key
}

// add adds a row, unless there is no room, or its key is not above the one before.
func (f *filling) add(k shard.Key, row []float32) bool {
	if f.n == f.most || f.n > 0 && k <= f.last {
		return false
	}
	if f.n == 0 {
		f.last = k
	}
	for f.keys == bucketKeys || f.at < f.home(k) {
		f.next()
	}
	if f.keys == 0 {
		f.bucket.row = int32(f.n)
	}
	f.bucket.keys[f.keys], f.bucket.first[f.keys] = k, row[0]
	f.toOthers.Write(asBytes(row[1:f.width]))
	f.keys, f.last = f.keys+1, k
	f.n++
	return true
}

// next ends a bucket.
func (f *filling) next() {
	for ; f.keys < bucketKeys; f.keys++ {
		f.bucket.keys[f.keys] = f.last
	}
	f.toBuckets.Write((*[bucketBytes]byte)(unsafe.Pointer(&f.bucket))[:])
	f.bucket, f.at, f.keys = bucket{}, f.at+1, 0
}

// inMemory returns the rows that fill adds, outside the Go heap. On the heap, the collector would let garbage grow to the
// size of the tables. Closing the first rows frees all.
func (l layout) inMemory(fill func([]*filling) error) ([]*rows, error) {
	all, size := l.place()
	m, err := mapMemory(size)
	if err != nil {
		return nil, err
	}
	var populating sync.WaitGroup
	if len(l) == 1 { // a base fills all its room, and providing the pages takes as long as that
		populating.Go(m[:all[0].bucketsAt+bucketBytes*int(all[0].homes)].populate)
	}
	err = l.write(m, fill)
	if populating.Wait(); err != nil {
		m.release()
		return nil, err
	}
	all = l.view(m, nil)
	all[0].memory = m
	return all, nil
}

func (m region) WriteAt(p []byte, offset int64) (int, error) {
	return copy(m[offset:][:len(p)], p), nil
}
