package wire

import (
	"slices"
)

// PushWriter writes the commands of a push while its gradients are computed: rows by
// table, then dense tensors, everything ascending. The bytes are those of a PushBuilder
// with the same gradients. Every command has memory of its own.
type PushWriter struct {
	b      PushBuilder // of the open command alone
	memory func(bytes int) []byte
	left   int // bytes that are still to come, at most
	chunks [][]byte
}

// WritePush begins a push with the gradients of at most so many tables and tensors, which
// take so many bytes with keys and counts. memory gives some for each command, with any content.
func WritePush(id PushID, bytes, sections int, memory func(bytes int) []byte) *PushWriter {
	w := &PushWriter{b: PushBuilder{id: id}, memory: memory, left: bound(bytes, sections)}
	w.begin()
	return w
}

func (w *PushWriter) begin() {
	w.b.buf = w.memory(max(envelopeSize+pushHeaderSize, min(w.left, MaxChunk)))[:0]
	w.b.starts = append(w.b.starts[:0], 0)
	w.b.header(len(w.chunks))
}

func (w *PushWriter) end() {
	le.PutUint32(w.b.buf[envelopeSize+28:], w.b.inTop)
	w.chunks = append(w.chunks, w.b.buf)
	w.left -= len(w.b.buf) + w.b.saved
}

func (w *PushWriter) room(size int) int {
	for {
		if n := w.b.fit(size); n > 0 {
			return n
		}
		w.end()
		w.begin()
	}
}

// Room returns how many rows the next call of Section may have, at least one. It may begin
// another command, so it is for those who have a row.
func (w *PushWriter) Room(width int) int { return w.room(rowSize(width)) }

// Section appends as many rows of a table as Room said, or the last ones of it. They may have a mask. With rounded, they
// get the bytes that Push.Rounded gives them.
func (w *PushWriter) Section(s RowSection, rounded bool) { w.b.appendRows(s, rounded) }

// Dense appends elements of a tensor from offset on, or with bf16 the words of a packed one: left of them, or as many as there
// is room for. It returns their memory, whose content is arbitrary: the caller fills it before the next call.
func (w *PushWriter) Dense(id uint16, bf16 bool, offset, left int) []float32 {
	b := &w.b
	n := min(left, w.room(4))
	b.section(DenseSection{BF16: bf16}.kind(), id, 0, n, offset)
	at := len(b.buf)
	b.buf = slices.Grow(b.buf, pad8(4*n))[:at+pad8(4*n)]
	clear(b.buf[at+4*n:])
	return view[float32](b.buf[at:], n)
}

// Chunks ends the push and returns its commands.
func (w *PushWriter) Chunks() [][]byte {
	w.end()
	checkChunks(len(w.chunks))
	for _, c := range w.chunks {
		sealChunk(c, len(w.chunks))
	}
	return w.chunks
}
