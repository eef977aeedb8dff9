package nearest

import (
	"iter"
	"math/bits"
)

// Set has one bit for each vector of an index.
type Set []uint64

// NoneOf returns the empty set for so many vectors.
func NoneOf(n int) Set { return make(Set, (n+63)/64) }

// AllOf returns the set of so many vectors.
func AllOf(n int) Set {
	s := NoneOf(n)
	for i := range s {
		s[i] = 1<<min(64, n-64*i) - 1
	}
	return s
}

// Has reports whether a vector is in the set.
func (s Set) Has(i int) bool { return s[i>>6]>>(i&63)&1 != 0 }

// Add puts a vector into the set.
func (s Set) Add(i int) { s[i>>6] |= 1 << (i & 63) }

// Remove takes a vector out of the set.
func (s Set) Remove(i int) { s[i>>6] &^= 1 << (i & 63) }

// Len is the number of vectors in the set.
func (s Set) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// And returns the vectors that are in both sets.
func (s Set) And(other Set) Set {
	both := make(Set, len(s))
	for i, word := range s {
		both[i] = word & other[i]
	}
	return both
}

// Without returns the vectors that the other set lacks.
func (s Set) Without(other Set) Set {
	rest := make(Set, len(s))
	for i, word := range s {
		rest[i] = word &^ other[i]
	}
	return rest
}

// All yields the vectors in ascending order.
func (s Set) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(64*i + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}
