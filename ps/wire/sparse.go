package wire

import (
	"fmt"
	"iter"
	"math"
	"math/bits"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
)

// A value that waits for its row has a gradient of zero, and in long-tailed data such values are most keys of a push. Where that is
// shorter, a section leaves these gradients out, and has a bit for each key that says whether its gradient is there. A push is cut
// into the chunks that it would have with them, so a parsed chunk is no larger than any other.

// sparseFlag is a bit that some stored Raft logs have in a push's number of sections. It is ignored.
const sparseFlag = 1 << 31

// Gradients yields the gradients that the section has, each with the place of its key.
func (s *RowSection) Gradients() iter.Seq2[int, []float32] {
	return func(yield func(int, []float32) bool) {
		grads := s.Grads
		for word := 0; len(grads) > 0; word++ {
			set := ^uint64(0)
			if s.Mask != nil {
				set = s.Mask[word]
			}
			for ; set != 0 && len(grads) > 0; set &= set - 1 {
				if !yield(64*word+bits.TrailingZeros64(set), grads[:s.Width]) {
					return
				}
				grads = grads[s.Width:]
			}
		}
	}
}

// Spread gives every key its gradient, and drops the mask. It works in place, so Grads must have the capacity for that.
func (s *RowSection) Spread() {
	width := s.Width
	present := len(s.Grads) / width
	grads := s.Grads[:len(s.Keys)*width]
	for end := len(s.Keys); present < end; {
		// The rows before end are a run with gradients, and then a run without.
		zeros := runBefore(s.Mask, end, 0)
		first := runBefore(s.Mask, zeros, 1)
		present -= zeros - first
		copy(grads[first*width:zeros*width], grads[present*width:])
		clear(grads[zeros*width : end*width])
		end = first
	}
	s.Grads = grads
	s.Mask = nil
}

// runBefore returns where the run of equal bits begins that ends before a place.
func runBefore(mask []uint64, end int, bit uint64) int {
	for end > 0 {
		others := (mask[(end-1)/64] ^ -bit) << (-end & 63)
		if others != 0 {
			return end - bits.LeadingZeros64(others)
		}
		end = (end - 1) &^ 63
	}
	return 0
}

// checkMask compares the mask of n keys with the number of their gradients. Bits behind the last key mean nothing.
func checkMask(mask []uint64, n, present int) error {
	for i, word := range mask {
		present -= bits.OnesCount64(word << max(0, 64*(i+1)-n))
	}
	if present != 0 {
		return fmt.Errorf("the mask of the rows differs from their number of gradients by %d", present)
	}
	return nil
}

func isZero(v []float32) bool {
	if math.Float32bits(v[0]) != 0 {
		return false
	}
	var some uint32
	for _, x := range v {
		some |= math.Float32bits(x)
	}
	return some == 0
}

// rowScratch is the memory in which the gradients of a section get the form of its command.
type rowScratch struct {
	mask          []uint64
	rounded, kept []float32
}

var rowScratches = sync.Pool{New: func() any { return new(rowScratch) }}

// round returns gradients as they are after a way through bfloat16.
func (r *rowScratch) round(grads []float32) []float32 {
	r.rounded = slices.Grow(r.rounded[:0], len(grads))[:len(grads)]
	kernel.PackBF16(r.rounded, grads)
	kernel.UnpackBF16(r.rounded)
	return r.rounded
}

// withoutZeros returns a section without its gradients that are zero, and reports whether that takes fewer bytes.
func (r *rowScratch) withoutZeros(s RowSection) (sparse RowSection, shorter bool) {
	words := (len(s.Keys) + 63) / 64
	r.mask = slices.Grow(r.mask[:0], words)[:words]
	clear(r.mask)
	floats := 0
	for i, g := range s.Gradients() {
		if !isZero(g) {
			r.mask[i/64] |= 1 << (i % 64)
			floats += len(g)
		}
	}
	if pad8(4*floats)+8*words >= pad8(4*len(s.Keys)*s.Width) {
		return s, false
	}
	if floats < len(s.Grads) {
		r.kept = slices.Grow(r.kept[:0], floats)
		for i, g := range s.Gradients() {
			if r.mask[i/64]>>(i%64)&1 != 0 {
				r.kept = append(r.kept, g...)
			}
		}
		s.Grads = r.kept
	}
	s.Mask = r.mask
	return s, true
}

// withZeros returns a section with the gradients of all its keys.
func (r *rowScratch) withZeros(s RowSection) RowSection {
	if floats := len(s.Keys) * s.Width; len(s.Grads) < floats {
		r.kept = append(slices.Grow(r.kept[:0], floats), s.Grads...)
		s.Grads = r.kept
		s.Spread()
	}
	s.Mask = nil
	return s
}

// appendRows writes rows that there is room for, with their gradients in bfloat16 if they are rounded.
func (b *PushBuilder) appendRows(s RowSection, rounded bool) {
	r := rowScratches.Get().(*rowScratch)
	defer rowScratches.Put(r)
	if rounded { // a tiny gradient becomes zero, and rounding twice must give the same bytes
		s.Grads = r.round(s.Grads)
	}
	s, sparse := r.withoutZeros(s)
	kind := uint16(sectionSparse)
	present := len(s.Grads) / s.Width
	if !sparse {
		s = r.withZeros(s)
		kind = sectionRows
		present = 0
	}
	if rounded {
		kind = roundedKinds[kind]
		s.Grads = kernel.PackBF16(s.Grads, s.Grads) // they are a copy by now
	}
	b.section(kind, s.Table, s.Width, len(s.Keys), present)
	b.buf = appendNumbers(b.buf, s.Keys)
	b.buf = appendNumbers(b.buf, s.Counts)
	b.buf = appendNumbers(b.buf, s.Mask)
	b.buf = appendNumbers(b.buf, s.Grads)
	b.saved += pad8(4*len(s.Keys)*s.Width) - pad8(4*len(s.Grads)) - 8*len(s.Mask)
}

// roundedKinds has the kind of each section of rows once its gradients are in bfloat16.
var roundedKinds = [...]uint16{sectionRows: sectionRowsBF16, sectionSparse: sectionSparseBF16}
