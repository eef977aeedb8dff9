package chain

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
)

const (
	// A link is compressed from packedFrom bytes on. The names of a table's parts hardly differ.
	packedFrom = 64 << 10
	// packedMax leaves room in a write for the job and its list of files, and for the reasons of the gate.
	packedMax = 450 << 10
	// unpackedMax bounds what is decoded.
	unpackedMax = 256 << 20
)

// Encode returns the link's record: JSON, which is gzipped if it is long.
func (l Link) Encode() []byte {
	text, err := json.Marshal(l)
	if err == nil && len(text) < packedFrom {
		return text
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err == nil {
		_, err = w.Write(text)
	}
	if err != nil || w.Close() != nil {
		panic(fmt.Sprintf("chain: BUG: encode link %d: %v", l.Number, err))
	}
	return packed.Bytes()
}

// Decode reads a record, and refuses one that this version does not understand.
func Decode(record []byte) (l Link, err error) {
	var text io.Reader = bytes.NewReader(record)
	if bytes.HasPrefix(record, []byte{0x1f, 0x8b}) {
		if text, err = gzip.NewReader(text); err != nil {
			return l, err
		}
	}
	if err := json.NewDecoder(io.LimitReader(text, unpackedMax)).Decode(&l); err != nil {
		return l, err
	}
	return l, l.Check()
}

func (l Link) fits() bool { return len(l.Files) <= FilesMax || len(l.Encode()) <= packedMax }
