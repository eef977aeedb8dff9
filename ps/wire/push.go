package wire

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// PushID names the work a push carries, not the worker that did it: two
// workers computing the same task send the same id and the same bytes.
type PushID struct {
	Run   uint64
	Phase uint32
	Step  uint64
	Lane  uint16
	// More is how many lanes behind Lane have their gradients added to its: 0, or 1, 3,
	// 7 and so on, so that Lane and More make one branch of the tree in which all lanes
	// are added up. Lane is a multiple of 1+More.
	More uint16
	// Factor scales the learning rates of the step: more than 0, at most 1. All
	// lanes of a step must agree on it.
	Factor float32
	// Attempt tells apart computations of one lane that give different gradients:
	// in mode async, where it is not 0.
	Attempt uint32
}

// PhaseRelayed is the phase of pushes of which only one has the dense gradients, as the sum of all lanes. A shard refuses
// two phases within a step, so such a sum is never added to the gradients of a worker that knows no relays.
const PhaseRelayed = 2

const (
	// MaxChunk bounds a push command in bytes, envelope included.
	MaxChunk = shard.ChunkBytes
	// MaxRowWidth bounds the gradient of one key in floats, so that at least
	// one row fits into a chunk.
	MaxRowWidth = 1 << 14

	pushHeaderSize  = 40
	sectionSize     = 16
	sectionRows     = 1
	sectionDense    = 2
	sectionBF16     = 3
	sectionRowsBF16 = 4
	// These two are rows without the gradients that are zero.
	sectionSparse     = 5
	sectionSparseBF16 = 6
)

// RowSection holds gradients of rows of one table.
type RowSection struct {
	Table  uint16
	Width  int
	Keys   []shard.Key // strictly ascending
	Counts []uint32    // occurrences of each key in the lanes
	Grads  []float32   // [len(Keys), Width]
	// Mask is nil, or has one bit for each key. Grads then has only the gradients of the keys whose bit is set, and the others are zero.
	Mask []uint64
}

// DenseSection holds gradients of a part of one dense tensor.
type DenseSection struct {
	ID     uint16
	Offset int
	Values []float32 // of the elements Offset..Offset+len(Values)
	// BF16 says that Offset and Values are of words (kernel.PackBF16), not of elements.
	BF16 bool
}

func (s DenseSection) kind() uint16 {
	if s.BF16 {
		return sectionBF16
	}
	return sectionDense
}

// AddDense adds gradients as a DenseSection has them. Workers and servers must do it alike.
func AddDense(sum, values []float32, bf16 bool) {
	if bf16 {
		kernel.AddBF16(sum, values)
	} else {
		kernel.Add(sum, values)
	}
}

// Push is one parsed chunk of a push. Chunk is in 0..Chunks-1.
type Push struct {
	ID            PushID
	Chunk, Chunks uint16
	Rows          []RowSection   // ascending by Table, at most one of each
	Dense         []DenseSection // ascending by ID, at most one of each
	// Compact is set by the caller of ParsePush. Sparse rows then keep their Mask, and need no memory for their zeros.
	Compact bool

	scratch  []uint64
	unpacked []float32 // the gradients of rows that came in bfloat16, or sparse
}

// ParsePush parses a push command into p, whose slices are reused. They alias
// cmd when it starts at a multiple of eight bytes, else a copy inside p.
func ParsePush(cmd []byte, p *Push) error {
	cmd = align(cmd, &p.scratch)
	body, err := openAs(cmd, KindPush)
	if err != nil {
		return err
	}
	if len(cmd) > MaxChunk {
		return fmt.Errorf("%w: push chunk of %d bytes, at most %d are allowed", ErrMalformed, len(cmd), MaxChunk)
	}
	if len(body) < pushHeaderSize {
		return fmt.Errorf("%w: push body of %d bytes, shorter than its header", ErrMalformed, len(body))
	}
	p.ID = PushID{
		Run: le.Uint64(body), Step: le.Uint64(body[8:]),
		Phase: le.Uint32(body[16:]), Lane: le.Uint16(body[20:]), More: le.Uint16(body[26:]),
		Factor: math.Float32frombits(le.Uint32(body[32:])), Attempt: le.Uint32(body[36:]),
	}
	if !(p.ID.Factor > 0 && p.ID.Factor <= 1) {
		return fmt.Errorf("%w: learning-rate factor %v of a push, not in (0, 1]", ErrMalformed, p.ID.Factor)
	}
	if lanes := uint32(p.ID.More) + 1; lanes&(lanes-1) != 0 || uint32(p.ID.Lane)%lanes != 0 {
		return fmt.Errorf("%w: sum of %d lanes from lane %d on, which are no branch of the tree of lanes", ErrMalformed, lanes, p.ID.Lane)
	}
	p.Chunk, p.Chunks = le.Uint16(body[22:]), le.Uint16(body[24:])
	if p.Chunk >= p.Chunks {
		return fmt.Errorf("%w: push chunk %d of %d", ErrMalformed, p.Chunk, p.Chunks)
	}
	p.Rows, p.Dense = p.Rows[:0], p.Dense[:0]
	p.unpacked = p.unpacked[:0]
	sections := le.Uint32(body[28:]) &^ sparseFlag
	rest := body[pushHeaderSize:]
	for i := range sections {
		if rest, err = p.section(rest); err != nil {
			return fmt.Errorf("%w: section %d of %d: %w", ErrMalformed, i, sections, err)
		}
	}
	if len(rest) != 0 {
		return fmt.Errorf("%w: %d bytes behind the last section of a push", ErrMalformed, len(rest))
	}
	return nil
}

// Forget drops what p refers to, so that a p kept for its buffers does not keep
// a command.
func (p *Push) Forget() {
	clear(p.Rows)
	clear(p.Dense)
	p.Rows, p.Dense = p.Rows[:0], p.Dense[:0]
}

// section parses one section and returns what is behind it.
func (p *Push) section(b []byte) ([]byte, error) {
	if len(b) < sectionSize {
		return nil, fmt.Errorf("%d bytes left, shorter than its header", len(b))
	}
	kind, id := le.Uint16(b), le.Uint16(b[2:])
	width, count, offset := le.Uint32(b[4:]), le.Uint32(b[8:]), le.Uint32(b[12:])
	b = b[sectionSize:]
	// Every element takes four bytes or more: this bound keeps the products
	// below far from overflow.
	if count == 0 || uint64(count) > uint64(len(b)/4) || width > MaxRowWidth {
		return nil, fmt.Errorf("%d elements of width %d in %d bytes", count, width, len(b))
	}
	n := int(count)
	switch kind {
	case sectionRows, sectionRowsBF16:
		if width == 0 || offset != 0 {
			return nil, fmt.Errorf("rows of width %d at offset %d", width, offset)
		}
		return p.rows(b, id, int(width), n, n, kind == sectionRowsBF16)
	case sectionSparse, sectionSparseBF16:
		if width == 0 || offset >= count || p.rowFloats()+n*int(width) > MaxChunk/4 {
			return nil, fmt.Errorf("%d sparse rows of width %d with %d gradients", n, width, offset)
		}
		return p.rows(b, id, int(width), n, int(offset), kind == sectionSparseBF16)
	case sectionDense, sectionBF16:
		if size := pad8(4 * n); width != 0 || size > len(b) {
			return nil, fmt.Errorf("%d elements of width %d in %d bytes", n, width, len(b))
		}
		if k := len(p.Dense); k > 0 && p.Dense[k-1].ID >= id {
			return nil, fmt.Errorf("tensor %d behind tensor %d", id, p.Dense[k-1].ID)
		}
		p.Dense = append(p.Dense, DenseSection{ID: id, Offset: int(offset), Values: view[float32](b, n), BF16: kind == sectionBF16})
		return b[pad8(4*n):], nil
	}
	return nil, fmt.Errorf("kind %d is unknown", kind)
}

// rowFloats is the size of the gradients of the rows that are parsed so far, with those that were left out.
func (p *Push) rowFloats() (n int) {
	for _, s := range p.Rows {
		n += len(s.Keys) * s.Width
	}
	return n
}

// rows parses the data of n rows, and returns the bytes behind them. present counts the rows that have a gradient.
func (p *Push) rows(b []byte, table uint16, width, n, present int, bf16 bool) ([]byte, error) {
	floats := present * width
	if bf16 {
		floats = kernel.BF16Words(floats)
	}
	mask := 8*n + pad8(4*n)
	grads := mask
	if present < n {
		grads += pad8((n + 7) / 8)
	}
	size := grads + pad8(4*floats)
	if size > len(b) {
		return nil, fmt.Errorf("%d rows of width %d in %d bytes", n, width, len(b))
	}
	if len(p.Dense) > 0 {
		return nil, fmt.Errorf("rows behind dense tensors")
	}
	if k := len(p.Rows); k > 0 && p.Rows[k-1].Table >= table {
		return nil, fmt.Errorf("table %d behind table %d", table, p.Rows[k-1].Table)
	}
	s := RowSection{Table: table, Width: width, Keys: view[shard.Key](b, n)}
	for i := 1; i < n; i++ {
		if s.Keys[i-1] >= s.Keys[i] {
			return nil, fmt.Errorf("key %#x behind key %#x", uint64(s.Keys[i]), uint64(s.Keys[i-1]))
		}
	}
	s.Counts = view[uint32](b[8*n:], n)
	s.Grads = view[float32](b[grads:], floats)
	if present < n {
		s.Mask = view[uint64](b[mask:], (n+63)/64)
		if err := checkMask(s.Mask, n, present); err != nil {
			return nil, err
		}
	}
	spread := present < n && !p.Compact
	switch {
	case spread:
		s.Grads = p.copyOf(s.Grads, n*width)[:present*width]
	case bf16:
		s.Grads = p.copyOf(s.Grads, present*width)
	}
	if bf16 {
		kernel.UnpackBF16(s.Grads)
	}
	if spread {
		s.Spread()
	}
	p.Rows = append(p.Rows, s)
	return b[size:], nil
}

// copyOf returns n floats of the push's own memory, which begin with a copy of some.
func (p *Push) copyOf(some []float32, n int) []float32 {
	from := len(p.unpacked)
	p.unpacked = slices.Grow(p.unpacked, n)[:from+n]
	copy(p.unpacked[from:], some)
	return p.unpacked[from:]
}
