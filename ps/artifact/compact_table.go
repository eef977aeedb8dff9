package artifact

import (
	"math"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// A compact table is one string of bits that is looked up as it is. It has only the first bits of each key, as the distance to
// the key before, and each row has as many numbers, of as many bits, as it is worth. docs/formats/artifact.md has the layout.

// Codebook says how the rows of a compact table are stored. All its numbers must be exact in bfloat16.
type Codebook struct {
	// KeyBits is how many of the first bits of a key are kept.
	KeyBits int
	// Fallback is what a key without a row reads, and what a row is added to. Zeros at its end may be left out.
	Fallback []float32
	// Basis has a row of weights for each component. Without one, the components are the weights themselves.
	Basis [][]float32
	// Forms are the ways to store a row, the most frequent first. Each lists the first components, and the others are 0.
	Forms [][]Component
	// FormBits is the parameter of the Rice code that names a form.
	FormBits int
}

// Component is a number that is stored as a code of so many bits, and stands for Low + code × Step.
type Component struct {
	Bits      int
	Low, Step float32
}

// The limits of a Codebook.
const (
	KeyBitsMax       = 48
	ComponentBitsMax = 15
)

// blockRowBits gives a block of keys 16 to 32 rows, half of which a lookup passes over.
const blockRowBits = 5

// CompactWriter builds a compact table.
type CompactWriter struct {
	Codebook
	gapBits, blockBits int
	rows               bitWriter
	ends               []uint64 // of the blocks so far, in rows
	next               uint64   // the least short key that can follow
}

// NewCompactWriter begins a table of about so many rows.
func NewCompactWriter(c Codebook, rows int64) *CompactWriter {
	return &CompactWriter{Codebook: c,
		gapBits:   max(0, c.KeyBits-bits.Len64(uint64(rows))),
		blockBits: min(c.KeyBits, max(0, bits.Len64(uint64(rows))-blockRowBits))}
}

// Short returns the bits of a key that are kept.
func (c *Codebook) Short(k shard.Key) uint64 { return uint64(k) >> (64 - c.KeyBits) }

// Add adds a row with a code for each component of its form. The short keys must ascend.
func (w *CompactWriter) Add(k shard.Key, form int, codes []uint16) {
	short := w.Short(k)
	w.endBlocks(short >> (w.KeyBits - w.blockBits))
	w.rows.rice(short-w.next, w.gapBits)
	w.rows.rice(uint64(form), w.FormBits)
	for i, c := range w.Forms[form] {
		w.rows.write(uint64(codes[i]), c.Bits)
	}
	w.next = short + 1
}

func (w *CompactWriter) endBlocks(n uint64) {
	for uint64(len(w.ends)) < n {
		w.ends, w.next = append(w.ends, w.rows.n), n<<(w.KeyBits-w.blockBits)
	}
}

// Bytes ends the table and returns its file.
func (w *CompactWriter) Bytes() []byte {
	w.endBlocks(1 << w.blockBits)
	var head bitWriter
	endBits := max(1, bits.Len64(w.rows.n))
	for _, n := range []int{w.KeyBits, w.blockBits, w.gapBits, w.FormBits, endBits} {
		head.write(uint64(n), 6)
	}
	for _, n := range []int{len(w.Fallback), len(w.Basis), len(w.Forms)} {
		head.rice(uint64(n), 4)
	}
	head.numbers(w.Fallback...)
	for _, row := range w.Basis {
		head.numbers(row...)
	}
	for _, form := range w.Forms {
		head.rice(uint64(len(form)), 2)
		for _, c := range form {
			head.write(uint64(c.Bits), 4)
			if head.numbers(c.Low); c.Bits > 0 {
				head.numbers(c.Step)
			}
		}
	}
	for _, end := range w.ends {
		head.write(end, endBits)
	}
	return append(head.bytes, w.rows.bytes...)
}

// Predict returns about the size of the file with so many rows of random keys, whose forms and codes take so many bits. It
// ends the table, which must have no rows.
func (w *CompactWriter) Predict(rows int64, rowBits float64) int64 {
	blocks := math.Ldexp(1, w.blockBits)
	// The gaps are geometric. The first of each block is cut short, so they are as long as with one more row in each.
	longer := kernel.Exp64(-math.Ldexp(float64(rows)+blocks, w.gapBits-w.KeyBits))
	rowBits += float64(float64(rows) * (float64(w.gapBits+1) + longer/(1-longer)))
	rowBits += float64(blocks * float64(bits.Len64(uint64(rowBits))-1)) // the index of an empty table has one bit for each block
	return int64(len(w.Bytes())) + int64(rowBits/8)
}

// CompactTable is a compact table that was opened. It may be used by several goroutines.
type CompactTable struct {
	Codebook
	// Rows is the number of its rows.
	Rows int64

	file                        []byte
	gapBits, blockBits, endBits int
	ends, rows                  uint64        // where they begin in the file, in bits
	sizes                       []uint64      // of the codes of each form
	index                       *compactIndex // or nil
}

// OpenCompact checks the file of a table whose rows have so many weights, and keeps it.
func OpenCompact(file []byte, width int) (*CompactTable, error) {
	t, r := &CompactTable{file: file}, bitReader{bytes: file}
	for _, n := range []*int{&t.KeyBits, &t.blockBits, &t.gapBits, &t.FormBits, &t.endBits} {
		*n = int(r.read(6))
	}
	fallback, basis, forms := r.rice(4), r.rice(4), r.rice(4)
	if min(t.KeyBits, t.endBits) < 1 || max(t.KeyBits, t.FormBits, t.endBits) > KeyBitsMax || max(t.blockBits, t.gapBits) > t.KeyBits || max(fallback, basis) > uint64(width) {
		return nil, damaged("its header is not that of a compact table with %d weights in a row", width)
	}
	t.Fallback = r.numbers(int(fallback))
	for range basis {
		t.Basis = append(t.Basis, r.numbers(width))
	}
	numbers := append(slices.Concat(t.Basis...), t.Fallback...)
	for ; forms > 0 && !r.overrun(); forms-- {
		n := r.rice(2)
		if n > uint64(width) || basis > 0 && n > basis {
			return nil, damaged("form %d has %d components", len(t.Forms), n)
		}
		form, size := make([]Component, n), uint64(0)
		for i := range form {
			c := &form[i]
			if c.Bits, c.Low = int(r.read(4)), r.number(); c.Bits > 0 {
				c.Step = r.number()
			}
			numbers, size = append(numbers, c.Low, c.Step), size+uint64(c.Bits)
		}
		t.Forms, t.sizes = append(t.Forms, form), append(t.sizes, size)
	}
	t.ends, r.at = r.at, (r.at+uint64(t.endBits)<<t.blockBits+7)&^7
	if t.rows = r.at; r.overrun() || slices.ContainsFunc(numbers, func(x float32) bool { return x-x != 0 }) {
		return nil, damaged("its header is cut short, or has a number that is not finite")
	}
	return t, t.each(func(shard.Key, uint64, bitReader) error { t.Rows++; return nil })
}

// block returns where the rows of a block begin and end.
func (t *CompactTable) block(i uint64) (rows bitReader, end uint64) {
	ends, rows := bitReader{t.file, t.ends + i*uint64(t.endBits)}, bitReader{t.file, t.rows}
	if i > 0 {
		ends.at -= uint64(t.endBits)
		rows.at += ends.read(t.endBits)
	}
	return rows, t.rows + ends.read(t.endBits)
}

// each calls f for every row with its shortened key, its form and its codes. It checks all that find relies on.
func (t *CompactTable) each(f func(k shard.Key, form uint64, codes bitReader) error) error {
	within := t.KeyBits - t.blockBits
	for i := range uint64(1) << t.blockBits {
		r, end := t.block(i)
		for short := i << within; r.at != end; short++ {
			gap, form := r.twoRices(t.gapBits, t.FormBits)
			if short += gap; gap>>within != 0 || short>>within != i || form >= uint64(len(t.Forms)) || r.at+t.sizes[form] > min(end, 8*uint64(len(t.file))) {
				return damaged("a row of block %d has a key, a form or a length that does not fit", i)
			}
			if err := f(shard.Key(short<<(64-t.KeyBits)), form, r); err != nil {
				return err
			}
			r.at += t.sizes[form]
		}
	}
	return nil
}

func (t *CompactTable) find(k shard.Key) (form []Component, codes bitReader, ok bool) {
	if t.index != nil {
		return t.findIndexed(t.Short(k))
	}
	want, within := t.Short(k), t.KeyBits-t.blockBits
	r, end := t.block(want >> within)
	for short := want >> within << within; r.at < end; short++ {
		gap, number := r.twoRices(t.gapBits, t.FormBits)
		if short += gap; short > want {
			break
		}
		if short == want {
			return t.Forms[number], r, true
		}
		r.at += t.sizes[number]
	}
	return nil, r, false
}

// Has reports whether a key has a row, or begins like one that has.
func (t *CompactTable) Has(k shard.Key) bool {
	_, _, ok := t.find(k)
	return ok
}

// Gather writes the rows of keys, which may come in any order.
func (t *CompactTable) Gather(dst []float32, keys []shard.Key) {
	width := len(dst) / max(1, len(keys))
	for i, k := range keys {
		form, codes, _ := t.find(k)
		t.decode(dst[i*width:(i+1)*width], form, codes)
	}
}

func (t *CompactTable) decode(row []float32, form []Component, codes bitReader) {
	clear(row[copy(row, t.Fallback):])
	for i, c := range form {
		if x := c.Low + float32(float32(codes.read(c.Bits))*c.Step); t.Basis == nil {
			row[i] += x
		} else {
			kernel.Axpy(x, t.Basis[i], row)
		}
	}
}

// Scan calls f for every row by ascending key, after writing its weights to row. The bits of a key that are not kept are 0.
func (t *CompactTable) Scan(row []float32, f func(k shard.Key, row []float32) error) error {
	return t.each(func(k shard.Key, form uint64, codes bitReader) error {
		t.decode(row, t.Forms[form], codes)
		return f(k, row)
	})
}

// Bytes is the size of its file.
func (t *CompactTable) Bytes() int64 { return int64(len(t.file)) }
