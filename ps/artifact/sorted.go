package artifact

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// Most of an export is reading the optimizer's state, and sorting. In a cluster, other nodes do that for one range of keys each, which
// is one file of the checkpoint. They leave the sorted weights beside it, and the export only appends those. These files are a
// cache: a series of frames, each with three uint32 (what it has, how many keys, how many weights), its keys, its weights, and
// the CRC-32C of the file's name and of all frames so far.

// SortedFolder is where they are in the folder of a checkpoint.
const SortedFolder = "sorted"

// ErrSorted is wrapped by errors about such a file. The checkpoint itself may be sound.
var ErrSorted = errors.New("the sorted weights beside the checkpoint cannot be read")

// A frame has rows of the table with a number, or the tensor with an id, or it is the last.
const tensorFrame, lastFrame = 1 << 16, math.MaxUint32

func sortedName(f checkpoint.File) string {
	return fmt.Sprintf("%s/%016x-%s", SortedFolder, f.Lo, f.Hash)
}

// Unsorted returns the numbers of the ranges for which SortRange has not been called yet.
func Unsorted(ctx context.Context, b checkpoint.Bucket, m *checkpoint.Manifest) (ranges []int, err error) {
	names, err := b.List(ctx, SortedFolder)
	for i, f := range newStored(b, m).files {
		if !slices.Contains(names, sortedName(f)) {
			ranges = append(ranges, i)
		}
	}
	return ranges, err
}

// SortRange adds the sorted weights of a range to a checkpoint. It may use files in the directory scratch.
func SortRange(ctx context.Context, b checkpoint.Bucket, m *checkpoint.Manifest, i int, scratch string) error {
	s := newStored(b, m)
	if i < 0 || i >= len(s.files) {
		return fmt.Errorf("the checkpoint has no range number %d", i)
	}
	head, err := s.Head(ctx)
	if err != nil {
		return err
	}
	name := sortedName(s.files[i])
	return checkpoint.CreateSized(ctx, b, name, uint64(s.files[i].Bytes), func(to io.Writer) error {
		w := &frameWriter{to: bufio.NewWriterSize(to, 1<<20), sum: crc32.Checksum([]byte(name), castagnoli), at: -1,
			rows: &sorter{dir: scratch, memory: sortMemory}}
		err := s.Read(ctx, i, func(at int, keys []shard.Key, weights []float32) error {
			if at != w.at {
				if err := w.endTable(); err != nil {
					return err
				}
				w.at = at
				w.rows.begin(head.Schema.Tables[at].Width())
			}
			return w.rows.add(keys, weights)
		}, func(id uint16, weights []float32) error { return w.frame(tensorFrame+uint32(id), nil, weights) })
		if err != nil {
			return errors.Join(err, w.rows.close())
		}
		return cmp.Or(w.endTable(), w.frame(lastFrame, nil, nil), w.to.Flush())
	})
}

type frameWriter struct {
	to  *bufio.Writer
	sum uint32
	// rows has those of the table number at.
	rows *sorter
	at   int
}

func (w *frameWriter) endTable() error {
	err := inBatches(w.rows.width, w.rows.finish, func(keys []shard.Key, weights []float32) error {
		return w.frame(uint32(w.at), keys, weights)
	})
	return errors.Join(err, w.rows.close())
}

func (w *frameWriter) frame(what uint32, keys []shard.Key, weights []float32) error {
	head := []uint32{what, uint32(len(keys)), uint32(len(weights))}
	for _, b := range [][]byte{wire.Bytes(head), wire.Bytes(keys), wire.Bytes(weights)} {
		w.sum = crc32.Update(w.sum, castagnoli, b)
		if _, err := w.to.Write(b); err != nil {
			return err
		}
	}
	return binary.Write(w.to, binary.LittleEndian, w.sum)
}

// FromSorted is FromCheckpoint for a checkpoint none of whose ranges is Unsorted.
func FromSorted(b checkpoint.Bucket, m *checkpoint.Manifest) Source { return sorted{newStored(b, m)} }

type sorted struct{ *stored }

func (s sorted) Head(ctx context.Context) (Head, error) {
	h, err := s.stored.Head(ctx)
	h.Sorted, h.Concurrent = true, false
	return h, err
}

func (s sorted) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	name := sortedName(s.files[i])
	file, err := s.bucket.Open(ctx, name)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSorted, err)
	}
	defer file.Close() // read only
	r := frameReader{from: bufio.NewReader(file), sum: crc32.Checksum([]byte(name), castagnoli)}
	for err == nil {
		what, readErr := r.next()
		switch {
		case readErr != nil:
			return fmt.Errorf("%w: %s: %w", ErrSorted, name, readErr)
		case what == lastFrame:
			return nil
		case what >= tensorFrame:
			err = dense(uint16(what), r.values)
		default:
			err = cmp.Or(rows(int(what), r.keys, r.values), ctx.Err())
		}
	}
	return err
}

type frameReader struct {
	from io.Reader
	sum  uint32
	rowBatch
}

// next reads a frame, and returns what it has.
func (r *frameReader) next() (what uint32, err error) {
	read := func(b []byte) {
		if err == nil {
			_, err = io.ReadFull(r.from, b)
			r.sum = crc32.Update(r.sum, castagnoli, b)
		}
	}
	var head [3]uint32
	read(wire.Bytes(head[:]))
	most := uint32(batchBytes)
	if head[0] >= tensorFrame && head[1] == 0 {
		most = tensorFloatsMax
	}
	if head[1] > batchBytes || head[2] > most {
		return 0, errors.New("a frame is too long")
	}
	r.keys, r.values = resized(r.keys, int(head[1])), resized(r.values, int(head[2]))
	read(wire.Bytes(r.keys))
	read(wire.Bytes(r.values))
	var sum uint32
	if err == nil {
		err = binary.Read(r.from, binary.LittleEndian, &sum)
	}
	if err == nil && sum != r.sum {
		err = errors.New("a frame does not match its checksum")
	}
	return head[0], err
}

func resized[T any](room []T, n int) []T { return slices.Grow(room[:0], n)[:n] }
