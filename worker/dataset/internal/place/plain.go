package place

import (
	"bytes"
	"compress/bzip2"
	"fmt"
	"io"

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
	// mark comes first.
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

// plain reports whether a file that begins so can be read where it lies.
func plain(head []byte, text Text) bool {
	return compressed(head) < 0 && (text.Binary || decoding(head, text) == nil)
}

// decoding returns how text that begins so becomes UTF-8; nil when it is.
func decoding(head []byte, text Text) transform.Transformer {
	utf16 := func(e unicode.Endianness, bom unicode.BOMPolicy) transform.Transformer {
		return unicode.UTF16(e, bom).NewDecoder()
	}
	switch {
	case bytes.HasPrefix(head, []byte("\xef\xbb\xbf")):
		return nil
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		return utf16(unicode.BigEndian, unicode.ExpectBOM)
	case text.Encoding != "":
		e, err := htmlindex.Get(text.Encoding)
		if err != nil || e == unicode.UTF8 {
			return nil // CheckEncoding has seen it
		}
		return e.NewDecoder()
	// Text has no zeros, but every second byte of ASCII in UTF-16 is one.
	case len(head) >= 4 && head[0] != 0 && head[1] == 0 && head[2] != 0 && head[3] == 0:
		return utf16(unicode.LittleEndian, unicode.IgnoreBOM)
	case len(head) >= 4 && head[0] == 0 && head[1] != 0 && head[2] == 0 && head[3] != 0:
		return utf16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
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
	if err != nil || text.Binary {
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
