package parquet

import (
	"fmt"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/parquet-go/parquet-go/format"
)

// oldDictionary is what older writers call the encodings of dictionaries and of indices.
const oldDictionary format.Encoding = 2

// decode makes the values of a page ready to be read.
func (p *page) decode(l *leaf, e format.Encoding, body []byte, s *scratch) (err error) {
	p.kind, p.data = pageFixed, body
	unsupported := fmt.Errorf("encoding %s is not supported for this type", e)
	if e == format.DeltaBinaryPacked || e == format.DeltaLengthByteArray || e == format.DeltaByteArray {
		// These pages are decoded as a whole, into slices that grow: up to three numbers for a value, and its bytes.
		if err := s.budget.Hold(&s.deltasHeld, 16*int64(p.left)+int64(len(body))); err != nil {
			return err
		}
	}
	switch e {
	case format.Plain:
		if l.width == 0 {
			p.kind = pagePrefixed
		} else if l.kind == kindBool {
			p.kind = pageBits
		}
	case format.RLEDictionary, oldDictionary:
		p.kind = pageIndex
		if len(body) == 0 { // all are null
			return nil
		}
		return p.runs.reset(body[1:], int(body[0]))
	case format.RLE:
		n, ok := prefix(body)
		switch {
		case l.kind != kindBool:
			return unsupported
		case !ok:
			return errShort
		}
		p.kind = pageRuns
		return p.runs.reset(body[4:4+n], 1)
	case format.ByteStreamSplit:
		if l.width == 0 || l.kind == kindBool {
			return unsupported
		}
		if len(body)%l.width != 0 {
			return errShort // the streams would be taken to begin elsewhere
		}
		p.data = join(s, body, l.width)
	case format.DeltaBinaryPacked:
		switch {
		case l.little && l.width == 4:
			s.i32, _, err = deltas(s.i32, body, p.left)
			p.data = arrow.Int32Traits.CastToBytes(s.i32)
		case l.little && l.width == 8:
			s.i64, _, err = deltas(s.i64, body, p.left)
			p.data = arrow.Int64Traits.CastToBytes(s.i64)
		default:
			return unsupported
		}
		return err
	case format.DeltaLengthByteArray, format.DeltaByteArray:
		if l.little && l.width <= 8 || l.kind == kindBool || l.kind == kindFloat {
			return unsupported
		}
		return p.decodeTexts(l, e, body, s)
	default:
		return fmt.Errorf("encoding %s is not supported", e)
	}
	return nil
}

// join puts the bytes of values together that are stored in a stream for the first byte
// of all, one for the second, and so on.
func join(s *scratch, body []byte, width int) []byte {
	n := len(body) / width
	s.split = slices.Grow(s.split[:0], n*width)[:n*width]
	for k := range width {
		for i, b := range body[k*n : (k+1)*n] {
			s.split[i*width+k] = b
		}
	}
	return s.split
}
