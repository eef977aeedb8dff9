package chain

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

const (
	// A record is compressed from packedFrom bytes on. The names of a table's parts hardly differ.
	packedFrom = 64 << 10
	// unpackedMax bounds what is decoded.
	unpackedMax = 256 << 20
)

// parted is the record of a link with more than FilesMax files. They lie in records of their own, which are named by their hashes.
type parted struct {
	Link  *Link    `json:"link"`
	Parts []string `json:"parts"`
}

// Encode returns the link's record, and the parts that have to be stored before it.
func (l Link) Encode() (record []byte, parts map[string][]byte) {
	if len(l.Files) <= FilesMax {
		return pack(l), nil
	}
	parts = map[string][]byte{}
	whole := parted{Link: &l}
	for files := range slices.Chunk(l.Files, FilesMax) {
		part := pack(files)
		name := fmt.Sprintf("%.16x", sha256.Sum256(part))
		parts[name] = part
		whole.Parts = append(whole.Parts, name)
	}
	l.Files = nil
	return pack(whole), parts
}

// pack returns JSON, which is gzipped if it is long.
func pack(v any) []byte {
	text, err := json.Marshal(v)
	if err == nil && len(text) < packedFrom {
		return text
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err == nil {
		_, err = w.Write(text)
	}
	if err != nil || w.Close() != nil {
		panic(fmt.Sprintf("chain: BUG: encode a link: %v", err))
	}
	return packed.Bytes()
}

// Decode reads a record, and refuses one that this version does not understand.
func Decode(record []byte, parts map[string][]byte) (l Link, err error) {
	whole := parted{Link: &l}
	if err := errors.Join(unpack(record, &l), unpack(record, &whole)); err != nil {
		return l, err
	}
	for _, name := range whole.Parts {
		var files []File
		if err := unpack(parts[name], &files); err != nil {
			return l, fmt.Errorf("part %s of its files: %w", name, err)
		}
		l.Files = append(l.Files, files...)
	}
	return l, l.Check()
}

// Check completes a link that an earlier release has stored, and refuses one that this version does not understand. Whoever
// reads a link from JSON must call it.
func (l *Link) Check() error {
	l.migrate()
	if l.Number == 0 || !slices.Contains([]string{Training, Trained, Again, Aside}, l.State) {
		return fmt.Errorf("link %d has the unknown state %q", l.Number, l.State)
	}
	if !l.Cause.In("", New, Early, Failed, RolledBack, LeftOut, Skipped) {
		return fmt.Errorf("link %d is aside for the unknown cause %q", l.Number, l.Cause)
	}
	for _, f := range l.Files {
		if !f.State.In("", HeldBack, Unusual, Unfinished, Released) {
			return fmt.Errorf("%s has the unknown state %q", bare(f.Name), f.State)
		}
	}
	return nil
}

func unpack(record []byte, v any) (err error) {
	var text io.Reader = bytes.NewReader(record)
	if bytes.HasPrefix(record, []byte{0x1f, 0x8b}) {
		if text, err = gzip.NewReader(text); err != nil {
			return err
		}
	}
	return json.NewDecoder(io.LimitReader(text, unpackedMax)).Decode(v)
}
