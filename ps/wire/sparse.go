package wire

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// A value that waits for its row has a gradient of zero, and in long-tailed data such values are most keys of a push. A push
// with PushID.Sparse leaves these gradients out, and has a bit for each key that says whether its gradient is there. It is cut
// into the chunks that it would have with them, so a parsed chunk is no larger than any other.

// sparseFlag is the bit in a push's number of sections that stands for PushID.Sparse.
const sparseFlag = 1 << 31

func isZero(v []float32) bool {
	return !slices.ContainsFunc(v, func(x float32) bool { return math.Float32bits(x) != 0 })
}

// markRows sets the bits of the rows with a gradient, and returns their number.
func (b *PushBuilder) markRows(s RowSection) (marked int) {
	words := (len(s.Keys) + 63) / 64
	b.marks = slices.Grow(b.marks[:0], words)[:words]
	clear(b.marks)
	for i := range s.Keys {
		if !isZero(s.Grads[i*s.Width:][:s.Width]) {
			b.marks[i/64] |= 1 << (i % 64)
			marked++
		}
	}
	return marked
}

// appendSparse writes rows without their zero gradients. It does nothing and reports false unless that takes fewer bytes.
func (b *PushBuilder) appendSparse(s RowSection, bf16 bool) bool {
	if !b.id.Sparse {
		return false
	}
	marked := b.markRows(s)
	saved := pad8(4*len(s.Grads)) - pad8(4*marked*s.Width) - 8*len(b.marks)
	if saved <= 0 {
		return false
	}
	b.kept = b.kept[:0]
	for i := range s.Keys {
		if b.marks[i/64]>>(i%64)&1 != 0 {
			b.kept = append(b.kept, s.Grads[i*s.Width:][:s.Width]...)
		}
	}
	kind := uint16(sectionSparse)
	grads := b.kept
	if bf16 {
		kind = sectionSparseBF16
		grads = kernel.PackBF16(grads, grads)
	}
	b.section(kind, s.Table, s.Width, len(s.Keys), marked)
	b.buf = appendNumbers(b.buf, s.Keys)
	b.buf = appendNumbers(b.buf, s.Counts)
	b.buf = appendNumbers(b.buf, b.marks)
	b.buf = appendNumbers(b.buf, grads)
	b.saved += saved
	return true
}

// spreadRows moves the gradients of the marked rows, which are at the beginning of grads, to their places, and clears the others.
func spreadRows(grads []float32, width, marked int, marks []byte) error {
	for i := len(grads)/width - 1; i >= 0; i-- {
		row := grads[i*width:][:width]
		if marks[i/8]>>(i%8)&1 == 0 {
			clear(row)
			continue
		}
		marked--
		if marked < 0 || marked > i {
			break
		}
		copy(row, grads[marked*width:])
	}
	if marked != 0 {
		return fmt.Errorf("the marks of the rows differ from their number of gradients by %d", marked)
	}
	return nil
}
