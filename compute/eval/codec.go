package eval

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// ErrCorrupt is wrapped by every error of Parse.
var ErrCorrupt = errors.New("corrupt evaluation block")

// A block of bytes is
//
//	+-------+---------+---------+---------+-----------------------+---------+
//	| magic | samples | invalid | lossSum | samples x uvarint:    | CRC-32C |
//	| 4     | 8       | 8       | 8       | pair - previous pair  | 4       |
//	+-------+---------+---------+---------+-----------------------+---------+
//
// little-endian, pairs ascending, the first one's predecessor being zero. With
// groups the magic is another one, and instead of the pairs there is for every
// group, ascending,
//
//	uvarint: group - previous group, uvarint: samples, samples x uvarint: pair - previous pair
//
// Unless every grade is the label, there is a third magic, and the grades follow in the same order, 1 byte each.
// These pairs are without their weights. Unless all are 1, the weights follow as well, 4 bytes each.
//
// Every accumulator has one encoding, and every accepted encoding is that one.
// A block is either with or without groups.
const (
	magic      = "fev1"
	magicGroup = "fevg"
	magicGrade = "fevr"
	headerSize = 4 + 8 + 8 + 8
	sumSize    = 4
	pairMax    = one<<1 | 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Append appends the encoded accumulator to dst. It sorts the pairs in place
// and changes nothing else.
func (a *Accumulator) Append(dst []byte) []byte {
	if len(a.parts) > 0 {
		return a.appendParts(dst)
	}
	a.sort()
	start := len(dst)
	dst = slices.Grow(dst, headerSize+2*a.Samples()+sumSize)
	graded := a.graded()
	switch {
	case len(a.grouped) == 0:
		dst = append(dst, magic...)
	case graded:
		dst = append(dst, magicGrade...)
	default:
		dst = append(dst, magicGroup...)
	}
	dst = binary.LittleEndian.AppendUint64(dst, uint64(a.Samples()))
	dst = binary.LittleEndian.AppendUint64(dst, a.invalid)
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(a.lossSum))
	var previous pair
	for _, p := range a.pairs {
		dst, previous = binary.AppendUvarint(dst, uint64(p>>32-previous>>32)), p
	}
	dst = appendGroups(dst, a.grouped)
	for i := 0; graded && i < len(a.grouped); i++ {
		dst = append(dst, a.grouped[i].grade)
	}
	if a.weighted() {
		a.each(func(p *pair) { dst = binary.LittleEndian.AppendUint32(dst, uint32(*p)) })
	}
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

func (a *Accumulator) each(f func(*pair)) {
	for i := range a.pairs {
		f(&a.pairs[i])
	}
	for i := range a.grouped {
		f(&a.grouped[i].pair)
	}
}

func (a *Accumulator) weighted() (is bool) {
	a.each(func(p *pair) { is = is || p.weighted() })
	return is
}

// graded reports whether some grade differs from its label.
func (a *Accumulator) graded() bool {
	return slices.ContainsFunc(a.grouped, func(m member) bool { return int(m.grade) != m.pair.label() })
}

// appendGroups appends sorted members.
func appendGroups(dst []byte, all []member) []byte {
	var previous uint64
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].group == all[0].group {
			n++
		}
		dst = binary.AppendUvarint(dst, all[0].group-previous)
		dst = binary.AppendUvarint(dst, uint64(n))
		previous = all[0].group
		var before pair
		for _, m := range all[:n] {
			dst, before = binary.AppendUvarint(dst, uint64(m.pair>>32-before>>32)), m.pair
		}
		all = all[n:]
	}
	return dst
}

// Parse decodes what Append wrote. It refuses anything else with an error that
// wraps ErrCorrupt, and allocates at most 24 bytes per byte of input.
func Parse(b []byte) (*Accumulator, error) {
	if bytes.HasPrefix(b, []byte(magicParts)) {
		return parseParts(b)
	}
	return parseBlock(b)
}

func parseBlock(b []byte) (*Accumulator, error) {
	if len(b) < headerSize+sumSize || !slices.Contains([]string{magic, magicGroup, magicGrade}, string(b[:4])) {
		return nil, fmt.Errorf("%w: no header in %d bytes", ErrCorrupt, len(b))
	}
	groups := string(b[:4]) != magic
	body, sum := b[:len(b)-sumSize], binary.LittleEndian.Uint32(b[len(b)-sumSize:])
	if crc32.Checksum(body, castagnoli) != sum {
		return nil, fmt.Errorf("%w: checksum differs", ErrCorrupt)
	}
	samples := binary.LittleEndian.Uint64(body[4:])
	a := &Accumulator{
		sorted:  true,
		invalid: binary.LittleEndian.Uint64(body[12:]),
		lossSum: math.Float64frombits(binary.LittleEndian.Uint64(body[20:])),
	}
	body = body[headerSize:]
	if samples > uint64(len(body)) || a.invalid > samples {
		return nil, fmt.Errorf("%w: %d samples, %d of them invalid, in %d bytes", ErrCorrupt, samples, a.invalid, len(body))
	}
	var err error
	if groups {
		a.grouped, body, err = parseGroups(body, int(samples))
	} else {
		a.pairs, body, err = parsePairs(body, int(samples))
	}
	if err == nil && string(b[:4]) == magicGrade {
		body, err = a.parseGrades(body)
	}
	if err != nil {
		return nil, err
	}
	weight := float64(samples)
	if len(body) > 0 {
		if weight, err = a.parseWeights(body); err != nil {
			return nil, err
		}
	}
	if !slices.IsSortedFunc(a.grouped, member.before) {
		return nil, fmt.Errorf("%w: weights or grades are out of order", ErrCorrupt)
	}
	if !(a.lossSum >= 0 && a.lossSum <= lossMax*weight) {
		return nil, fmt.Errorf("%w: loss sum %v of %d samples", ErrCorrupt, a.lossSum, samples)
	}
	return a, nil
}

// lossMax bounds the loss of one sample: -log(clamp) is 16.12.
const lossMax = 17

// parseGrades gives the members their grades.
func (a *Accumulator) parseGrades(b []byte) (rest []byte, err error) {
	if len(b) < len(a.grouped) {
		return nil, fmt.Errorf("%w: the grades are cut off", ErrCorrupt)
	}
	for i := range a.grouped {
		a.grouped[i].grade = b[i]
	}
	if !a.graded() || slices.Max(b[:len(a.grouped)]) > noGrade {
		return nil, fmt.Errorf("%w: the grades are out of range, or needless", ErrCorrupt)
	}
	return b[len(a.grouped):], nil
}

// parseWeights gives the pairs their weights, and returns the sum of these.
func (a *Accumulator) parseWeights(b []byte) (sum float64, err error) {
	if len(b) != 4*a.Samples() {
		return 0, fmt.Errorf("%w: %d bytes after the last pair", ErrCorrupt, len(b))
	}
	least := math.Inf(1)
	a.each(func(p *pair) {
		*p, b = *p>>32<<32|pair(binary.LittleEndian.Uint32(b)), b[4:]
		sum, least = sum+p.weight(), min(least, p.weight())
	})
	if !(least > 0) || math.IsInf(sum, 0) || !a.weighted() || !slices.IsSorted(a.pairs) {
		return 0, fmt.Errorf("%w: weights are out of range or out of order", ErrCorrupt)
	}
	return sum, nil
}

// parsePairs decodes n pairs of weight 1.
func parsePairs(b []byte, n int) (pairs []pair, rest []byte, err error) {
	pairs = make([]pair, n)
	var bits uint64
	for i := range pairs {
		if bits, b, err = next(b, bits, pairMax); err != nil {
			return nil, nil, fmt.Errorf("pair %d of %d: %w", i, n, err)
		}
		pairs[i] = pair(bits<<32 | one)
	}
	return pairs, b, nil
}

// parseGroups decodes the n members of groups, at least one.
func parseGroups(b []byte, n int) (all []member, rest []byte, err error) {
	all = make([]member, 0, n)
	var group, size uint64
	for first := true; len(all) < n || first; first = false {
		before := group
		if group, b, err = next(b, group, math.MaxUint64); err != nil {
			return nil, nil, fmt.Errorf("group: %w", err)
		}
		if size, b, err = next(b, 0, uint64(n-len(all))); err != nil {
			return nil, nil, fmt.Errorf("size of a group: %w", err)
		}
		if size == 0 || !first && group == before {
			return nil, nil, fmt.Errorf("%w: group %#x is empty or comes twice", ErrCorrupt, group)
		}
		var bits uint64
		for range size {
			if bits, b, err = next(b, bits, pairMax); err != nil {
				return nil, nil, fmt.Errorf("pair of group %#x: %w", group, err)
			}
			all = append(all, member{group, pair(bits<<32 | one), uint8(bits & 1)})
		}
	}
	return all, b, nil
}

// next decodes a number that is told as the difference to the one before, and
// is at most most.
func next(b []byte, before, most uint64) (uint64, []byte, error) {
	delta, size := binary.Uvarint(b)
	switch {
	case size <= 0:
		return 0, nil, fmt.Errorf("%w: a number is cut off", ErrCorrupt)
	case size > 1 && b[size-1] == 0:
		return 0, nil, fmt.Errorf("%w: a number is padded", ErrCorrupt)
	case delta > most-before:
		return 0, nil, fmt.Errorf("%w: a number is out of range", ErrCorrupt)
	}
	return before + delta, b[size:], nil
}
