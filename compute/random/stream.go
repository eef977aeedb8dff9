package random

import (
	"fmt"
	"math/bits"
)

// Purpose separates the streams of one seed. The numbers are fixed for ever:
// they are mixed into every stream.
type Purpose uint64

// The purposes in use.
const (
	InitRow       Purpose = 1  // first values of an embedding row
	InitDense     Purpose = 2  // first values of a dense tensor
	Dropout       Purpose = 3  // masks of the dropout layers
	ShuffleBlocks Purpose = 4  // order of an epoch's windows or blocks
	ShuffleWindow Purpose = 5  // order of the rows inside a window
	Synth         Purpose = 6  // generated samples
	Teacher       Purpose = 7  // hidden model behind generated labels
	Negatives     Purpose = 9  // which negative samples are kept
	Freeze        Purpose = 10 // layers that are trained
	Holdout       Purpose = 11 // samples that are held out of the training files
	Counters      Purpose = 15 // folds of the records, and rounding of large counts
	Rounding      Purpose = 16 // stochastic rounding of rows that are stored in fewer bits, and of the operands of products of bytes
	Supernet      Purpose = 20 // sampled prefixes
	Search        Purpose = 21 // candidates of a dimension search
	Gates         Purpose = 22 // gates of single samples, and their clusters
)

// golden is 2^64 divided by the golden ratio, odd: the step of a Weyl sequence.
const golden = 0x9E3779B97F4A7C15

// Mix is the finalizer of SplitMix64 (Stafford's variant 13): a bijection of
// 64-bit words in which every input bit flips every output bit with
// probability close to one half.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xBF58476D1CE4E5B9
	x ^= x >> 27
	x *= 0x94D049BB133111EB
	x ^= x >> 31
	return x
}

// Stream returns the id of the stream named by seed, p, a, b and c. Distinct
// names give unrelated streams (up to the chance of a 64-bit collision).
func Stream(seed uint64, p Purpose, a, b, c uint64) uint64 {
	h := Mix(seed + golden)
	h = Mix(h + golden*uint64(p) + 1)
	h = Mix(h + golden ^ a)
	h = Mix(h + golden ^ bits.RotateLeft64(b, 21))
	return Mix(h + golden ^ bits.RotateLeft64(c, 42))
}

// Word returns 64-bit word i of a stream. The stream enters twice, before and
// after the first mix, so that two streams are never shifted copies of one
// sequence, as they would be in plain SplitMix64.
func Word(stream, i uint64) uint64 {
	return Mix(Mix(stream+golden*(i+1)) ^ bits.RotateLeft64(stream, 32))
}

// Unit returns the top 24 bits of word as a number in [0, 1), exactly.
func Unit(word uint64) float32 { return float32(float32(word>>40) * 0x1p-24) }

// Unit64 returns the top 53 bits of word as a number in [0, 1), exactly.
func Unit64(word uint64) float64 { return float64(word>>11) * 0x1p-53 }

// Below returns a number in [0, n) from word i of a stream. The bias is at
// most n/2^64 of a value's probability. It panics if n is 0.
func Below(stream, i, n uint64) uint64 {
	if n == 0 {
		panic("compute/random: BUG: Below with n = 0")
	}
	hi, _ := bits.Mul64(Word(stream, i), n)
	return hi
}

// permuteRounds is the number of Feistel rounds; four already give a
// pseudo-random permutation of a large domain, eight also serve small ones.
const permuteRounds = 8

// Permute returns the image of i under the stream's pseudo-random bijection of
// [0, n). It needs no memory: a Feistel network over the next power of two,
// walked until it lands below n, which takes fewer than two rounds through the
// network on average. It panics unless i < n.
func Permute(stream, n, i uint64) uint64 {
	if i >= n {
		panic(fmt.Sprintf("compute/random: BUG: Permute of %d in a domain of %d", i, n))
	}
	if n == 1 {
		return 0
	}
	width := bits.Len64(n - 1)
	low := width / 2
	lowMask := uint64(1)<<low - 1
	highMask := uint64(1)<<(width-low) - 1
	for {
		l, r := i&lowMask, i>>low
		for k := uint64(0); k < permuteRounds; k += 2 {
			r ^= Word(stream, l<<3|k) >> 7 & highMask
			l ^= Word(stream, r<<3|k|1) >> 7 & lowMask
		}
		if i = r<<low | l; i < n {
			return i
		}
	}
}

// PermuteRange sets dst[k] to Permute(stream, n, first+k). The rounds of one number wait for each other, so it is several
// times faster to take many numbers through each round.
func PermuteRange(dst []uint64, stream, n, first uint64) {
	if first > n || uint64(len(dst)) > n-first {
		panic(fmt.Sprintf("compute/random: BUG: Permute of %d numbers from %d in a domain of %d", len(dst), first, n))
	}
	if permuteByTables(dst, stream, n, first) {
		return
	}
	width := bits.Len64(n - 1)
	low := width / 2 & 63
	lowMask := uint64(1)<<low - 1
	highMask := uint64(1)<<(width-low) - 1
	// walker is a number that has not landed below n yet, and at its place in dst.
	type walker struct{ l, r, at uint64 }
	walkers := make([]walker, 0, 64)
	for next := uint64(0); next < uint64(len(dst)) || len(walkers) > 0; {
		for ; next < uint64(len(dst)) && len(walkers) < cap(walkers); next++ {
			walkers = append(walkers, walker{(first + next) & lowMask, (first + next) >> low, next})
		}
		for k := uint64(0); k < permuteRounds; k += 2 {
			for i := range walkers {
				walkers[i].r ^= Word(stream, walkers[i].l<<3|k) >> 7 & highMask
			}
			for i := range walkers {
				walkers[i].l ^= Word(stream, walkers[i].r<<3|k|1) >> 7 & lowMask
			}
		}
		left := walkers[:0]
		for _, w := range walkers {
			dst[w.at] = w.r<<low | w.l
			if dst[w.at] >= n {
				left = append(left, w)
			}
		}
		walkers = left
	}
}
