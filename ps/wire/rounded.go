package wire

// Rounded returns the command of a parsed chunk, with the gradients of some tables in bfloat16.
func (p *Push) Rounded(rounds func(table uint16) bool) []byte {
	b := PushBuilder{id: p.ID, rows: p.Rows, dense: p.Dense}
	b.buf = make([]byte, 0, b.Bound())
	b.header(int(p.Chunk))
	for _, s := range p.Rows {
		b.appendRows(s, rounds(s.Table))
	}
	for _, s := range p.Dense {
		b.section(s.kind(), s.ID, 0, len(s.Values), s.Offset)
		b.buf = appendNumbers(b.buf, s.Values)
	}
	le.PutUint32(b.buf[envelopeSize+28:], b.inTop)
	sealChunk(b.buf, int(p.Chunks))
	return b.buf
}
