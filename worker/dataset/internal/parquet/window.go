package parquet

import (
	"fmt"
	"hash/crc32"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// window reads a file forward in large pieces. Its memory is reused.
type window struct {
	in  io.ReaderAt
	at  int64
	buf []byte
	// used counts the bytes of the pages that were loaded.
	used int64
}

// A read takes a quarter as much as was used so far beyond what is wanted, within these bounds. So a reader that passes over
// pages or stops soon reads little in vain, and one that goes on needs few reads.
const aheadMin, aheadMax = 1 << 10, 256 << 10

// bytes returns n bytes at pos, or what there is before limit; valid until the next call.
func (w *window) bytes(pos int64, n int, limit int64) ([]byte, error) {
	n = int(min(int64(n), limit-pos))
	if n <= 0 {
		return nil, nil
	}
	have := 0
	if pos >= w.at && pos < w.at+int64(len(w.buf)) {
		if have = int(w.at + int64(len(w.buf)) - pos); have >= n {
			return w.buf[len(w.buf)-have:][:n:n], nil
		}
	}
	want := int(min(int64(n)+min(max(w.used/4, aheadMin), aheadMax), limit-pos))
	old := w.buf[len(w.buf)-have:]
	if want > cap(w.buf) {
		w.buf = make([]byte, want)
	}
	w.buf = w.buf[:want]
	copy(w.buf, old)
	if err := arrowipc.ReadAt(w.in, w.buf[have:], pos+int64(have)); err != nil {
		w.buf = w.buf[:0]
		return nil, err
	}
	w.at = pos
	return w.buf[:n:n], nil
}

// pageHeader is the header of a page and where its body is.
type pageHeader struct {
	format.PageHeader
	body, next int64
}

// headerMax bounds a header, which holds the least and the greatest value of its page.
const headerMax = 64 << 20

// header reads the header of the page at pos.
func (w *window) header(pos, limit int64) (h pageHeader, err error) {
	for size := 1 << 10; ; size *= 16 {
		b, err := w.bytes(pos, size, limit)
		if err != nil {
			return h, err
		}
		r := new(thrift.CompactProtocol).NewReaderFromBytes(b)
		if err = thrift.NewDecoder(r).Decode(&h.PageHeader); err == nil {
			h.body = pos + int64(r.BytesRead())
			h.next = h.body + int64(h.CompressedPageSize)
			if h.CompressedPageSize < 0 || h.UncompressedPageSize < 0 || h.next > limit {
				return h, fmt.Errorf("the header of the page at byte %d is damaged", pos)
			}
			return h, nil
		}
		if len(b) < size || size > headerMax {
			return h, fmt.Errorf("the header of the page at byte %d is damaged: %w", pos, err)
		}
		h = pageHeader{}
	}
}

// load returns the body of a page as it is stored.
func (w *window) load(h *pageHeader, limit int64) ([]byte, error) {
	b, err := w.bytes(h.body, int(h.CompressedPageSize), limit)
	w.used += int64(len(b))
	if err == nil && h.CRC != 0 && crc32.ChecksumIEEE(b) != uint32(h.CRC) {
		err = fmt.Errorf("the checksum of the page at byte %d is wrong", h.body)
	}
	return b, err
}
