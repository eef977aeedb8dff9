package wire

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Rounded returns the command of a parsed chunk, with the gradients of some tables in bfloat16.
func (p *Push) Rounded(rounds func(table uint16) bool) []byte {
	b := PushBuilder{id: p.ID, rows: p.Rows, dense: p.Dense}
	b.buf = make([]byte, 0, b.bound())
	b.header(int(p.Chunk))
	var words, rounded []float32
	for _, s := range p.Rows {
		if !rounds(s.Table) {
			b.appendRows(s)
			continue
		}
		words = kernel.PackBF16(slices.Grow(words[:0], len(s.Grads)), s.Grads)
		if p.ID.Sparse { // a tiny gradient may have become zero, and rounding twice must give the same bytes
			s.Grads = append(rounded[:0], words[:len(s.Grads)]...)
			rounded = s.Grads
			kernel.UnpackBF16(s.Grads)
			if b.appendSparse(s, true) {
				continue
			}
		}
		b.section(sectionRowsBF16, s.Table, s.Width, len(s.Keys), 0)
		b.buf = appendNumbers(b.buf, s.Keys)
		b.buf = appendNumbers(b.buf, s.Counts)
		b.buf = appendNumbers(b.buf, words)
	}
	for _, s := range p.Dense {
		b.section(s.kind(), s.ID, 0, len(s.Values), s.Offset)
		b.buf = appendNumbers(b.buf, s.Values)
	}
	le.PutUint32(b.buf[envelopeSize+28:], b.inTop)
	sealChunk(b.buf, int(p.Chunks))
	return b.buf
}
