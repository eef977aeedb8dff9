package arrowipc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

var endOfStream = []byte{0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0}

// ReadAt fills b, or says why not.
func ReadAt(in io.ReaderAt, b []byte, at int64) error {
	n, err := in.ReadAt(b, at)
	if n == len(b) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("it ends at byte %d, within what should be there", at+int64(n))
	}
	return err
}

// Kinds of messages (Message.fbs, union MessageHeader).
const (
	kindSchema     = 1
	kindDictionary = 2
	kindRecord     = 3

	metaMax = 64 << 20
)

var errMeta = errors.New("its metadata are damaged")

// message is what is known of a message before its body is read.
type message struct {
	kind byte
	// at is where the message begins, body where its body does, next where the next
	// message does: 0 at the end of a stream.
	at, body, next int64
	rows           int64 // of a record batch
	id             int64 // of a dictionary
	delta          bool  // the dictionary adds to the one before

	meta    []byte
	header  table // Schema or RecordBatch; of a dictionary, that of its values
	version int16
}

// readMessage reads the metadata of the message at pos.
func readMessage(in io.ReaderAt, pos, end int64) (m message, err error) {
	word := make([]byte, min(8, end-pos))
	if err := ReadAt(in, word, pos); err != nil {
		return m, err
	}
	if len(word) == 0 || len(word) >= 4 && binary.LittleEndian.Uint32(word) == 0 || bytes.Equal(word, endOfStream) {
		return m, nil
	}
	if len(word) < 8 {
		return m, io.ErrUnexpectedEOF
	}
	prefix, length := int64(8), int64(binary.LittleEndian.Uint32(word[4:]))
	if first := binary.LittleEndian.Uint32(word); first != math.MaxUint32 {
		prefix, length = 4, int64(first) // before Arrow 0.15
	}
	if length > metaMax || pos+prefix+length > end {
		return m, io.ErrUnexpectedEOF
	}
	m = message{at: pos, body: pos + prefix + length, meta: make([]byte, length)}
	if err := ReadAt(in, m.meta, pos+prefix); err != nil {
		return m, err
	}
	size, err := m.parse()
	if err != nil {
		return m, err
	}
	if m.next = m.body + size; size < 0 || m.next < m.body || m.next > end {
		return m, io.ErrUnexpectedEOF
	}
	return m, nil
}

// parse reads the fields needed from the flatbuffer of a message and returns the size of
// its body.
func (m *message) parse() (body int64, err error) {
	t, ok := rootTable(m.meta)
	kind, ok1 := t.field(1, 1)
	header, ok2 := t.table(2)
	if !ok || !ok1 || !ok2 {
		return 0, errMeta
	}
	m.kind, m.header, m.version = kind[0], header, int16(t.number(0, 2))
	if m.kind == kindDictionary {
		m.id, m.delta = header.number(0, 8), header.number(2, 1) != 0
		if m.header, ok = header.table(1); !ok {
			return 0, errMeta
		}
	}
	if m.kind == kindRecord || m.kind == kindDictionary {
		m.rows = m.header.number(0, 8)
	}
	return t.number(3, 8), nil
}
