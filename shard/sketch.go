package shard

import "math/bits"

// A sketch counts the values of a table that have no row yet, without their keys. It consists of lines, each with the
// counters for a narrow range of keys. No line crosses the end of a part, and no shard ends within one, so the counts
// do not depend on the sharding. Package ps/table counts; this file has what the planning of a job must know too.

// Parts is the number of equal ranges of keys that each have the same number of lines.
const Parts = 1 << partBits

const partBits = 10

// PartLinesMax bounds the lines of one part, so that a shard can number those of all parts in 32 bits.
const PartLinesMax = 1 << 21

// EvenParts is Even for up to Parts shards, none of which ends within a part.
func EvenParts(n int) Map { return evenAt(n, partBits) }

// LineOf returns the key of the line that counts a value, if each part has so many lines. That key is the first one of
// the part plus the number of the line.
func LineOf(k Key, partLines int) Key {
	line, _ := bits.Mul64(uint64(k)<<partBits, uint64(partLines))
	return k>>(64-partBits)<<(64-partBits) + Key(line)
}

// LineNumber returns the number of a line within its part.
func LineNumber(line Key) uint64 { return uint64(line) << partBits >> partBits }

// Line is the shape of the lines of a sketch.
type Line struct {
	// Counters is a power of two, and each counter has so many Bits.
	Counters, Bits int
}

// LineFor returns the shape for a min_count above 1. A counter needs to hold only one less, because the next occurrence
// makes the row. Lines of small counters have more of them, so that the key of a line stays a small part of it.
func LineFor(minCount uint32) Line {
	l := Line{Counters: 256, Bits: bits.Len32(minCount - 1)}
	if l.Bits <= 2 {
		l.Counters = 512
	}
	return l
}

// Bytes returns the size of the counters of a line.
func (l Line) Bytes() int { return l.Counters * l.Bits / 8 }
