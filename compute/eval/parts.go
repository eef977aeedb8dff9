package eval

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// A model with several outputs has a part of the accumulator for each, and no samples in the accumulator itself. A part may
// have sums, from which its task computes further metrics.

// Part returns the accumulator of an output.
func (a *Accumulator) Part(i int) *Accumulator {
	for len(a.parts) <= i {
		a.parts = append(a.parts, new(Accumulator))
	}
	return a.parts[i]
}

// Sums returns the n sums of a part, to be added to.
func (a *Accumulator) Sums(n int) []float64 {
	if len(a.sums) != n {
		a.sums = make([]float64, n)
	}
	return a.sums
}

// Part returns the collector of one of the Parts of the Result.
func (c *Collector) Part(i int) *Collector { return c.parts[i] }

func (c *Collector) addParts(block int, a *Accumulator) {
	c.sums[block] = a.sums
	for i, part := range a.parts {
		if i == len(c.parts) {
			c.parts = append(c.parts, &Collector{Memory: (c.Memory + len(a.parts) - 1) / len(a.parts), Create: c.Create, Warn: c.Warn})
		}
		c.parts[i].Add(block, part)
	}
}

func (c *Collector) mergeParts(r *Result) (err error) {
	for _, sums := range c.sums {
		r.Sums = append(r.Sums, make([]float64, max(0, len(sums)-len(r.Sums)))...)
		for i, v := range sums {
			r.Sums[i] += v
		}
	}
	for _, part := range c.parts {
		result, failed := part.Result()
		r.Parts, err = append(r.Parts, result), cmp.Or(err, failed)
	}
	return err
}

// An accumulator with parts is encoded as magicParts, then for each part the number of its sums and the size of its block
// (4 bytes each), the sums (8 bytes each) and the block, and last a CRC-32C.
const (
	magicParts = "fevp"
	partsMax   = 64
)

func (a *Accumulator) appendParts(dst []byte) []byte {
	start, order := len(dst), binary.LittleEndian
	dst = append(dst, magicParts...)
	for _, part := range a.parts {
		block := part.Append(nil)
		dst = order.AppendUint32(order.AppendUint32(dst, uint32(len(part.sums))), uint32(len(block)))
		for _, v := range part.sums {
			dst = order.AppendUint64(dst, math.Float64bits(v))
		}
		dst = append(dst, block...)
	}
	return order.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

func parseParts(b []byte) (*Accumulator, error) {
	a, order, end := new(Accumulator), binary.LittleEndian, len(b)-sumSize
	if end <= len(magicParts) || crc32.Checksum(b[:end], castagnoli) != order.Uint32(b[end:]) {
		return nil, fmt.Errorf("%w: checksum differs", ErrCorrupt)
	}
	for b = b[len(magicParts):end]; len(b) > 0; {
		if len(a.parts) == partsMax || len(b) < 8 || 8+8*int(order.Uint32(b))+int(order.Uint32(b[4:])) > len(b) {
			return nil, fmt.Errorf("%w: part %d is cut off, or one too many", ErrCorrupt, len(a.parts))
		}
		sums, size := b[8:8+8*int(order.Uint32(b))], int(order.Uint32(b[4:]))
		b = b[8+len(sums):]
		part, err := parseBlock(b[:size])
		if err != nil {
			return nil, fmt.Errorf("part %d: %w", len(a.parts), err)
		}
		for word := range slices.Chunk(sums, 8) {
			v := math.Float64frombits(order.Uint64(word))
			if math.IsNaN(v) || math.IsInf(v, 0) {
				return nil, fmt.Errorf("%w: a sum of part %d is %v", ErrCorrupt, len(a.parts), v)
			}
			part.sums = append(part.sums, v)
		}
		a.parts, b = append(a.parts, part), b[size:]
	}
	return a, nil
}
