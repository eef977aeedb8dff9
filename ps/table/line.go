package table

import (
	"math/bits"
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/shard"
)

// line is the counters of one line of a sketch. They are stored in groups of 64, with one word for each of their bits,
// the lowest first. So a few operations test or lower a whole group.
type line struct {
	shard.Line
	words []uint64
}

// probes is how many counters of its line a value has.
const probes = 3

// lineAt returns the line in memory that is aligned to eight bytes.
func lineAt(shape shard.Line, mem unsafe.Pointer) line {
	return line{shape, unsafe.Slice((*uint64)(mem), shape.Bytes()/8)}
}

// places returns the counters of a value. They do not depend on the number of lines, so a sketch can be resized.
func (l line) places(k shard.Key) [probes]int {
	h := uint64(k) * 0x9e3779b97f4a7c15
	mask := l.Counters - 1
	return [probes]int{int(h>>55) & mask, int(h>>46) & mask, int(h>>37) & mask}
}

func (l line) group(counter int) []uint64 { return l.words[counter>>6*l.Bits:][:l.Bits] }

func (l line) get(counter int) (n uint32) {
	for bit, word := range l.group(counter) {
		n |= uint32(word>>(counter&63)&1) << (bit & 31)
	}
	return n
}

func (l line) set(counter int, n uint32) {
	group := l.group(counter)
	at := counter & 63
	for bit := range group {
		group[bit] = group[bit]&^(1<<at) | uint64(n>>(bit&31)&1)<<at
	}
}

// raise sets a counter to n, or as near to that as its bits allow, unless it is higher.
func (l line) raise(counter int, n uint32) {
	if n = min(n, 1<<l.Bits-1); n > l.get(counter) {
		l.set(counter, n)
	}
}

// count returns the least counter of a value.
func (l line) count(k shard.Key) uint32 {
	at := l.places(k)
	return min(l.get(at[0]), l.get(at[1]), l.get(at[2]))
}

// setCount raises the counters of a value that are below n. Leaving the others alone is called a conservative update.
func (l line) setCount(k shard.Key, n uint32) {
	for _, counter := range l.places(k) {
		l.raise(counter, n)
	}
}

// add counts occurrences of a value as setCount would, unless they make it reach a count. It reports whether they do.
func (l line) add(k shard.Key, occurrences, enough uint32) bool {
	at := l.places(k)
	a, b, c := l.group(at[0]), l.group(at[1]), l.group(at[2])
	bitA, bitB, bitC := uint64(1)<<(at[0]&63), uint64(1)<<(at[1]&63), uint64(1)<<(at[2]&63)
	b, c = b[:len(a)], c[:len(a)]
	var wasA, wasB, wasC uint64
	for i := len(a) - 1; i >= 0; i-- {
		wasA = 2*wasA + isSet(a[i], bitA)
		wasB = 2*wasB + isSet(b[i], bitB)
		wasC = 2*wasC + isSet(c[i], bitC)
	}
	n := min(wasA, wasB, wasC) + uint64(occurrences)
	if n >= uint64(enough) {
		return true
	}
	n = min(n, 1<<l.Bits-1)
	// Counters that are high enough are masked out, because no processor foresees a branch on that.
	bitA &= -((wasA - n) >> 63)
	bitB &= -((wasB - n) >> 63)
	bitC &= -((wasC - n) >> 63)
	for i := range a {
		ones := -(n & 1)
		a[i] ^= (a[i] ^ ones) & bitA
		b[i] ^= (b[i] ^ ones) & bitB
		c[i] ^= (c[i] ^ ones) & bitC
		n >>= 1
	}
	return false
}

// isSet returns 1 if a word has a bit, and else 0.
func isSet(word, bit uint64) uint64 { return -(word & bit) >> 63 }

// tally is add for a line that fades first, for as long as it is crowded.
func (l line) tally(k shard.Key, occurrences, enough uint32) bool {
	for l.crowded() {
		l.fade()
	}
	return l.add(k, occurrences, enough)
}

func (l line) empty() bool {
	return !slices.ContainsFunc(l.words, func(word uint64) bool { return word != 0 })
}

// reaching returns how many counters are at least 2 to the power of bit.
func (l line) reaching(bit int) (n int) {
	for first := 0; first < l.Counters; first += 64 {
		n += reachingIn(l.group(first), bit)
	}
	return n
}

func reachingIn(group []uint64, bit int) int {
	var some uint64
	for _, word := range group[bit:] {
		some |= word
	}
	return bits.OnesCount64(some)
}

// crowded reports whether the line has so many values that it overcounts a new one too much. The fewer occurrences make
// a row, the emptier it must stay. From a min_count of 17 on, an error of a sixteenth to an eighth of that is accepted.
func (l line) crowded() bool {
	sixteenths := 14
	switch l.Bits {
	case 1:
		sixteenths = 5
	case 2:
		sixteenths = 9
	}
	lowNeeded := l.Counters - l.Counters*sixteenths/16
	for first := 0; first < l.Counters && lowNeeded > 0; first += 64 { // the first group decides for most lines
		lowNeeded -= 64 - reachingIn(l.group(first), max(0, l.Bits-4))
	}
	return lowNeeded > 0
}

// fade takes one from every counter that is not zero.
func (l line) fade() {
	for first := 0; first < l.Counters; first += 64 {
		group := l.group(first)
		var borrow uint64
		for _, word := range group {
			borrow |= word
		}
		for bit := range group {
			group[bit] ^= borrow
			borrow &= group[bit]
		}
	}
}

// merge raises the counters to those of another line, which may have another shape.
func (l line) merge(from line) {
	for counter := range max(l.Counters, from.Counters) {
		l.raise(counter%l.Counters, from.get(counter%from.Counters))
	}
}
