package storage

import (
	"bytes"
	"compress/bzip2"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Text says how the text in the files is encoded.
type Text struct {
	// Binary says that the files have a format that is no text.
	Binary bool
	// Encoding is a name of the WHATWG's Encoding Standard. Empty is UTF-8. A byte order
	// mark overrides it.
	Encoding string
}

// headBytes of a file tell what it is.
const headBytes = 10

// compressions are by the bytes with which they begin.
var compressions = []struct {
	name  string
	magic string
	open  func(io.Reader) (io.Reader, error)
}{
	{"gzip", "\x1f\x8b", func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{"zstd", "\x28\xb5\x2f\xfd", openZstd},
	{"bzip2", "BZh", func(r io.Reader) (io.Reader, error) { return bzip2.NewReader(r), nil }}, // Hadoop writes it, too
}

// windowBytesMax bounds the memory to decompress zstd; zstd --long=27 needs as much.
const windowBytesMax = 128 << 20

func openZstd(r io.Reader) (io.Reader, error) {
	return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowBytesMax))
}

// compressed returns the number of the compression of what begins so, else -1.
func compressed(head []byte) int {
	for i, c := range compressions {
		if bytes.HasPrefix(head, []byte(c.magic)) && (c.name != "bzip2" || bzip2Block(head)) {
			return i
		}
	}
	return -1
}

// bzip2Block reports whether a block or the end of the stream follows the magic number, which text may begin with, too.
func bzip2Block(head []byte) bool {
	return bytes.HasSuffix(head, []byte("1AY&SY")) || bytes.HasSuffix(head, []byte("\x17rE8P\x90"))
}

// plain reports whether a file that begins with head can be read in place, without decompressing or decoding it.
func plain(head []byte, text Text) bool {
	return compressed(head) < 0 && decoding(head, text) == nil
}

// decoding returns the conversion to UTF-8 of a file that begins with head, or nil if the file needs none. The readers
// of package source refuse text that then is not UTF-8, because they know its line.
func decoding(head []byte, text Text) transform.Transformer {
	begins := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.HasPrefix(head, []byte(p)) })
	}
	// A job for text may also name files of Parquet or Arrow, for example as its catalog.
	if text.Binary || begins("PAR1\x15", "ARROW1\x00", "\xff\xff\xff\xff") {
		return nil
	}
	named, err := htmlindex.Get(text.Encoding)
	if err != nil { // the name is empty, since CheckEncoding has passed it
		named = unicode.UTF8
	}
	if begins("\ufeff") || named == unicode.UTF8 && !begins("\xff\xfe", "\xfe\xff") {
		return nil
	}
	return unicode.BOMOverride(named.NewDecoder())
}

// CheckEncoding refuses a name that is no encoding's.
func CheckEncoding(name string) error {
	if name == "" {
		return nil
	}
	if e, err := htmlindex.Get(name); err != nil || e == encoding.Replacement {
		return fmt.Errorf("%q is not an encoding (such as utf-8, windows-1252, utf-16le, shift_jis)", name)
	}
	return nil
}

// decompress recognises the compression by the first bytes.
func decompress(in io.Reader) (plain io.Reader, name string, err error) {
	head, whole, err := peek(in)
	if err != nil {
		return nil, "", err
	}
	i := compressed(head)
	if i < 0 {
		return whole, "text", nil
	}
	plain, err = compressions[i].open(whole)
	return plain, compressions[i].name, err
}

// decode makes text UTF-8.
func decode(in io.Reader, text Text) (io.Reader, error) {
	head, whole, err := peek(in)
	if err != nil {
		return whole, err
	}
	if d := decoding(head, text); d != nil {
		return transform.NewReader(whole, d), nil
	}
	return whole, nil
}

// peek returns how a stream begins, and all of it.
func peek(in io.Reader) (head []byte, whole io.Reader, err error) {
	head = make([]byte, headBytes)
	n, err := io.ReadFull(in, head)
	if err == io.EOF || err == io.ErrUnexpectedEOF && n > 0 && n < headBytes {
		err = nil
	}
	return head[:n], io.MultiReader(bytes.NewReader(head[:n]), in), err
}
