package eval

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"iter"
	"slices"
)

// order is what a sorter needs to know of its elements.
type order[T any] struct {
	compare func(a, b T) int
	sort    func([]T)
	// stored is the bytes of an element. Its weight has the last four, which a run leaves out if all are 1.
	stored   int
	weighted func(T) bool
	append   func([]byte, T) []byte
	read     func([]byte) T
}

var (
	pairOrder = order[pair]{cmp.Compare[pair], sortPairs, 8, pair.weighted, appendPair, readPair}

	memberOrder = order[member]{member.before, sortMembers, 17, func(m member) bool { return m.pair.weighted() },
		func(b []byte, m member) []byte {
			return appendPair(append(binary.BigEndian.AppendUint64(b, m.group), m.grade), m.pair)
		},
		func(b []byte) member { return member{binary.BigEndian.Uint64(b), readPair(b[9:]), b[8]} }}
)

func appendPair(b []byte, p pair) []byte { return binary.BigEndian.AppendUint64(b, uint64(p)) }

func readPair(b []byte) pair {
	if len(b) == 4 {
		return pair(binary.BigEndian.Uint32(b))<<32 | one
	}
	return pair(binary.BigEndian.Uint64(b))
}

// run is sorted elements of so many bytes in a file.
type run struct {
	*io.SectionReader
	width int
}

// sorter is an external merge sort: what it is told to spill becomes a sorted run in a file.
type sorter[T any] struct {
	order[T]
	held []T
	runs []run
}

// pieceBytes is how much of a run is written or read at a time.
const pieceBytes = 16 << 10

// spill moves the held elements to the end of a file, and returns its new size. After an error they are still held.
func (s *sorter[T]) spill(f Scratch, size int64) (int64, error) {
	if len(s.held) == 0 {
		return size, nil
	}
	s.sort(s.held)
	w := bufio.NewWriterSize(io.NewOffsetWriter(f, size), 16*pieceBytes)
	width := s.stored
	if !slices.ContainsFunc(s.held, s.weighted) {
		width -= 4
	}
	var b []byte
	for _, v := range s.held {
		b = s.append(b[:0], v)
		w.Write(b[:width]) // Flush returns its error
	}
	if err := w.Flush(); err != nil {
		return size, err
	}
	n := int64(len(s.held) * width)
	s.held, s.runs = s.held[:0], append(s.runs, run{io.NewSectionReader(f, size, n), width})
	return size + n, nil
}

// cursor is the rest of a run: the elements that have been read, of which there is at least one, and the others.
type cursor[T any] struct {
	next, buffer []T
	rest         io.Reader
	left         int64 // bytes
	width        int
}

// ascending yields all elements. If a run cannot be read, it sets *failed and ends early.
func (s *sorter[T]) ascending(failed *error) iter.Seq[T] {
	s.sort(s.held)
	return func(yield func(T) bool) {
		piece := make([]byte, pieceBytes)
		refill := func(c *cursor[T]) {
			n := min(c.left, int64(pieceBytes/c.width*c.width))
			if _, err := io.ReadFull(c.rest, piece[:n]); err != nil {
				*failed, n = err, 0
			}
			c.left, c.buffer = c.left-n, c.buffer[:0]
			for b := range slices.Chunk(piece[:n], c.width) {
				c.buffer = append(c.buffer, s.read(b))
			}
			c.next = c.buffer
		}
		heap := []*cursor[T]{{next: s.held}}
		for _, run := range s.runs {
			heap = append(heap, &cursor[T]{rest: io.NewSectionReader(run, 0, run.Size()), left: run.Size(), width: run.width})
			refill(heap[len(heap)-1])
		}
		heap = slices.DeleteFunc(heap, func(c *cursor[T]) bool { return len(c.next) == 0 })
		before := func(a, b *cursor[T]) int { return s.compare(a.next[0], b.next[0]) }
		slices.SortFunc(heap, before) // a sorted slice is a heap
		for len(heap) > 0 && *failed == nil && yield(heap[0].next[0]) {
			c := heap[0]
			if c.next = c.next[1:]; len(c.next) == 0 && c.left > 0 {
				refill(c)
			}
			if len(c.next) == 0 {
				heap[0], heap = heap[len(heap)-1], heap[:len(heap)-1]
			}
			for i, child := 0, 1; child < len(heap); i, child = child, 2*child+1 {
				if child+1 < len(heap) && before(heap[child+1], heap[child]) < 0 {
					child++
				}
				if before(heap[i], heap[child]) <= 0 {
					break
				}
				heap[i], heap[child] = heap[child], heap[i]
			}
		}
	}
}
