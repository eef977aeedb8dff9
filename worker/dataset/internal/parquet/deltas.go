package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go/format"
)

var errDeltas = errors.New("delta-encoded values are damaged")

// deltas decodes DELTA_BINARY_PACKED into the memory of dst, and returns what follows in src. It refuses more than
// most values before it allocates anything.
//
// Sums wrap around. That also reads the differences of 33 bits that DuckDB writes between 32-bit values.
func deltas[T int32 | int64](dst []T, src []byte, most int) (_ []T, rest []byte, err error) {
	uvarint := func() uint64 {
		v, n := binary.Uvarint(src)
		if n <= 0 {
			err = errShort
			return 0
		}
		src = src[n:]
		return v
	}
	zigzag := func() T {
		v := uvarint()
		return T(v>>1 ^ -(v & 1))
	}
	block, minis, total, last := uvarint(), uvarint(), uvarint(), zigzag()
	if err != nil || minis == 0 || block == 0 || block%128 != 0 || block%minis != 0 || block/minis%32 != 0 || block > 1<<16 {
		return nil, nil, errDeltas
	}
	if total > uint64(most) {
		return nil, nil, fmt.Errorf("%d delta-encoded values in a page of %d", total, most)
	}
	if dst = dst[:0]; total > 0 {
		dst = append(dst, last)
	}
	for size := int(block / minis); len(dst) < int(total); {
		least := zigzag()
		if err != nil || len(src) < int(minis) {
			return nil, nil, errShort
		}
		widths := src[:minis]
		src = src[minis:]
		for _, w := range widths {
			n, width := min(size, int(total)-len(dst)), int(w)
			if n == 0 {
				break // the remaining widths mean nothing
			}
			if width > 64 || n*width > 8*len(src) {
				return nil, nil, errDeltas
			}
			dst = slices.Grow(dst, n)[:len(dst)+n]
			last = addUp(dst[len(dst)-n:], src, width, last, least)
			src = src[min(size/8*width, len(src)):]
		}
	}
	return dst, src, nil
}

// addUp fills dst with the running sums of the differences in src, which have width bits each, and returns the last.
func addUp[T int32 | int64](dst []T, src []byte, width int, last, least T) T {
	mask := uint64(1)<<width - 1
	for i := range dst {
		at, shift := i*width>>3, uint(i*width&7)
		b := src[at:]
		if len(b) < 9 {
			var padded [9]byte
			copy(padded[:], b)
			b = padded[:]
		}
		last += least + T((binary.LittleEndian.Uint64(b)>>shift|uint64(b[8])<<1<<(63-shift))&mask)
		dst[i] = last
	}
	return last
}

// decodeTexts decodes byte arrays whose lengths, and beginnings in common with the one
// before, are stored apart.
func (p *page) decodeTexts(l *leaf, e format.Encoding, body []byte, s *scratch) (err error) {
	shares := e == format.DeltaByteArray
	if shares {
		if s.shared, body, err = deltas(s.shared, body, p.left); err != nil {
			return err
		}
	}
	if s.i32, body, err = deltas(s.i32, body, p.left); err != nil {
		return err
	}
	if shares && len(s.shared) != len(s.i32) {
		return errDeltas
	}
	var shared int64
	for i := 0; shares && i < len(s.shared); i++ {
		shared += int64(max(0, s.shared[i]))
	}
	if err := s.budget.Hold(&s.sharedHeld, shared); err != nil {
		return err
	}
	t, before := &p.texts, 0
	t.data = slices.Grow(t.data[:0], int(shared)+len(body))
	t.reset(0)
	for i, own := range s.i32 {
		start := len(t.data)
		if shares {
			if s.shared[i] < 0 || int(s.shared[i]) > start-before {
				return errDeltas
			}
			t.data = append(t.data, t.data[before:before+int(s.shared[i])]...)
		}
		if own < 0 || int(own) > len(body) || l.width > 0 && len(t.data)-start+int(own) != l.width {
			return errDeltas
		}
		if err := t.bytes(body[:own]); err != nil {
			return err
		}
		body, before = body[own:], start
	}
	if p.data = t.data; l.width == 0 {
		p.kind = pageTexts
	}
	return nil
}
