package random

import (
	"math/bits"
	"sync"
)

// tabledBits is up to which width of its domain a permutation has tables, which then take 128 KiB.
const tabledBits = 26

// roundTables has every result of the round functions of one permutation. They have only about sqrt(n) arguments, and an
// epoch asks for all n images.
type roundTables struct {
	stream uint64
	width  int
	// asked counts the images, until they are enough to pay for the tables.
	asked  int
	filled bool
	// words has the rounds one after the other.
	words []uint16
}

// recentTables keeps the tables from one call to the next. Which of them a caller gets decides only about its speed.
var recentTables = sync.Pool{New: func() any { return new(roundTables) }}

// permuteByTables is PermuteRange, and reports whether the permutation is used enough for that.
func permuteByTables(dst []uint64, stream, n, first uint64) bool {
	width := bits.Len64(n - 1)
	if width > tabledBits {
		return false
	}
	t := recentTables.Get().(*roundTables)
	defer recentTables.Put(t)
	if t.stream != stream || t.width != width {
		*t = roundTables{stream: stream, width: width, words: t.words[:0]}
	}
	low := width / 2
	size := uint64(1) << (width - low)
	t.asked += len(dst)
	if uint64(t.asked) <= 4*size {
		return false
	}
	if !t.filled {
		t.fill([2]uint64{size - 1, 1<<low - 1})
	}
	for i := range dst {
		dst[i] = t.walk(first+uint64(i), low, size)
	}
	for i := range dst { // apart, so that the walks above need not wait for a branch
		for dst[i] >= n {
			dst[i] = t.walk(dst[i], low, size)
		}
	}
	return true
}

// fill takes the masks of the even and the odd rounds.
func (t *roundTables) fill(masks [2]uint64) {
	for k := range uint64(permuteRounds) {
		for x := range masks[0] + 1 {
			t.words = append(t.words, uint16(Word(t.stream, x<<3|k)>>7&masks[k%2]))
		}
	}
	t.filled = true
}

// walk takes a number through the Feistel network once.
func (t *roundTables) walk(i uint64, low int, size uint64) uint64 {
	low &= 63
	l, r := i&(1<<low-1), i>>low
	for words := t.words; len(words) > 0; words = words[2*size:] {
		r ^= uint64(words[l])
		l ^= uint64(words[size+r])
	}
	return r<<low | l
}
