package parquet

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// dictionary holds the values that the indices of a chunk's pages mean.
type dictionary struct {
	values
	n int
	// longest is the size of the longest byte array.
	longest int32
	// array is made when it is first asked for.
	array arrow.Array
}

// newDictionary decodes the body of a dictionary page.
func newDictionary(l *leaf, h *pageHeader, codec format.CompressionCodec, body []byte) (*dictionary, error) {
	head, ok := h.DictionaryPageHeader.Get()
	if !ok || head.NumValues < 0 || head.Encoding != format.Plain && head.Encoding != oldDictionary {
		return nil, errors.New("the header of a dictionary is damaged")
	}
	if codec != format.Uncompressed {
		plain := make([]byte, h.UncompressedPageSize)
		if err := decompress(codec, plain, body); err != nil {
			return nil, err
		}
		body = plain
	}
	p := page{kind: pageFixed, data: body}
	if l.width == 0 {
		p.kind = pagePrefixed
	} else if l.kind == kindBool {
		return nil, errors.New("a dictionary of booleans")
	}
	d := &dictionary{n: int(head.NumValues)}
	d.reset(l.width)
	err := p.read(&d.values, d.n)
	for i := 1; i < len(d.offsets); i++ {
		d.longest = max(d.longest, d.offsets[i]-d.offsets[i-1])
	}
	return d, err
}

// sizeOf returns an upper bound of the bytes that the byte arrays at some indices have.
func (d *dictionary) sizeOf(index []int32) (size int64) {
	if d.longest <= arrowipc.ShortEntryBytes {
		return int64(len(index)) * int64(d.longest)
	}
	for _, i := range index {
		size += int64(d.offsets[i+1] - d.offsets[i])
	}
	return size
}

// page is a data page whose values are being read.
type page struct {
	// left counts the entries that are not read yet: values, nulls and empty lists.
	left       int
	defs, reps runs
	kind       pageKind
	data       []byte // of fixed, prefixed and bits
	bit        int    // of bits: the next one
	runs       runs   // of indices and booleans
	texts      values // decoded byte arrays, and how many of them are read
	text       int
}

type pageKind int

const (
	pageFixed    pageKind = iota // values one after the other
	pagePrefixed                 // byte arrays with their lengths
	pageBits                     // booleans
	pageRuns                     // booleans in runs
	pageTexts                    // byte arrays that had to be decoded together
	pageIndex                    // indices of the dictionary
)

// read appends the next n values, which are not indices, to dst.
func (p *page) read(dst *values, n int) (err error) {
	switch p.kind {
	case pageFixed:
		size := n * dst.width
		if size > len(p.data) {
			return errShort
		}
		dst.fixed = append(dst.fixed, p.data[:size]...)
		p.data = p.data[size:]
	case pagePrefixed:
		p.data, err = dst.prefixed(p.data, n)
	case pageBits:
		if p.bit+n > 8*len(p.data) {
			return errShort
		}
		out := dst.grow(n)
		for i := range out {
			out[i] = p.data[p.bit>>3] >> (p.bit & 7) & 1
			p.bit++
		}
	case pageRuns:
		return read(&p.runs, dst.grow(n))
	case pageTexts:
		if p.text+n >= len(p.texts.offsets) {
			return errShort
		}
		for i := p.text; i < p.text+n; i++ {
			if err := dst.bytes(p.texts.data[p.texts.offsets[i]:p.texts.offsets[i+1]]); err != nil {
				return err
			}
		}
		p.text += n
	}
	return err
}

// skip leaves out the next n values.
func (p *page) skip(width, n int) error {
	switch p.kind {
	case pageFixed:
		if n*width > len(p.data) {
			return errShort
		}
		p.data = p.data[n*width:]
	case pagePrefixed:
		for range n {
			size, ok := prefix(p.data)
			if !ok {
				return errShort
			}
			p.data = p.data[4+size:]
		}
	case pageBits:
		p.bit += n
	case pageTexts:
		p.text += n
	case pageRuns, pageIndex:
		return p.runs.skip(n)
	}
	return nil
}

// scratch is the memory of one page.
type scratch struct {
	page  []byte
	split []byte
	i32   []int32
	i64   []int64
	// shared has the lengths of the prefixes that texts have in common with the one before.
	shared []int32
	// These are the claims on the budget of the page, and of the numbers and the prefixes that its deltas stand for.
	budget                           *arrowipc.Budget
	pageHeld, deltasHeld, sharedHeld int64
}

// open begins to read a data page. body is as load returned it.
func (p *page) open(l *leaf, h *pageHeader, c *chunk, body []byte, s *scratch) error {
	codec := c.codec
	*p = page{texts: p.texts}
	var encoding format.Encoding
	size := int(h.UncompressedPageSize)
	if v2, ok := h.DataPageHeaderV2.Get(); ok && h.Type == format.DataPageV2 {
		p.left, encoding = int(v2.NumValues), v2.Encoding
		reps, defs := int(v2.RepetitionLevelsByteLength), int(v2.DefinitionLevelsByteLength)
		if reps < 0 || defs < 0 || reps+defs > len(body) || reps+defs > size {
			return errors.New("the header of a page is damaged")
		}
		if err := errors.Join(p.reps.reset(body[:reps], bits.Len8(l.repMax)), p.defs.reset(body[reps:reps+defs], bits.Len8(l.defMax))); err != nil {
			return err
		}
		body, size = body[reps+defs:], size-reps-defs
		// The sizes of a page that is really stored as it is agree.
		if compressed, ok := v2.IsCompressed.Get(); ok && !compressed && !c.alwaysCompressed && len(body) == size {
			codec = format.Uncompressed
		}
	}
	if codec != format.Uncompressed {
		if err := s.budget.Hold(&s.pageHeld, int64(size)); err != nil {
			return err
		}
		s.page = slices.Grow(s.page[:0], size)[:size]
		if size > 0 { // pages without values may have no body at all
			if err := decompress(codec, s.page, body); err != nil {
				return err
			}
		}
		body = s.page
	}
	if v1, ok := h.DataPageHeader.Get(); ok && h.Type == format.DataPage {
		p.left, encoding = int(v1.NumValues), v1.Encoding
		var err error
		if body, err = levels(&p.reps, l.repMax, v1.RepetitionLevelEncoding, body); err != nil {
			return err
		}
		if body, err = levels(&p.defs, l.defMax, v1.DefinitionLevelEncoding, body); err != nil {
			return err
		}
	}
	if p.left < 0 {
		return errors.New("the header of a page is damaged")
	}
	return p.decode(l, encoding, body, s)
}

// levels takes levels from the start of a page of version 1.
func levels(r *runs, levelMax uint8, e format.Encoding, body []byte) ([]byte, error) {
	if levelMax == 0 {
		return body, nil
	}
	if e != format.RLE {
		return nil, fmt.Errorf("levels in the encoding %s are not supported", e)
	}
	n, ok := prefix(body)
	if !ok {
		return nil, errShort
	}
	return body[4+n:], r.reset(body[4:4+n], bits.Len8(levelMax))
}
