// Package radix sorts thousands of numbers several times as fast as comparisons do.
package radix

import "math"

// Entry is the place of an item, with what it is sorted by.
type Entry struct {
	Key   uint64
	Place int32
}

// Sort puts entries into the order of their keys. Those with equal keys keep their order.
func Sort(all []Entry) {
	const bits, digits = 11, 1 << 11
	from := all
	to := make([]Entry, len(all))
	var differing uint64
	for _, e := range all {
		differing |= e.Key ^ all[0].Key
	}
	for shift := 0; shift < 64; shift += bits {
		if differing>>shift%digits == 0 {
			continue
		}
		var starts [digits + 1]int
		for _, e := range from {
			starts[e.Key>>shift%digits+1]++
		}
		for d := range digits {
			starts[d+1] += starts[d]
		}
		for _, e := range from {
			at := &starts[e.Key>>shift%digits]
			to[*at] = e
			*at++
		}
		from, to = to, from
	}
	copy(all, from)
}

// Of64 returns a key that is in the order of the numbers, none of which may be NaN. Both zeros have one key.
func Of64(x float64) uint64 {
	if x < 0 {
		return ^math.Float64bits(x)
	}
	return math.Float64bits(x) | 1<<63
}

// Of32 is Of64 for keys of 32 bits.
func Of32(x float32) uint32 {
	if x < 0 {
		return ^math.Float32bits(x)
	}
	return math.Float32bits(x) | 1<<31
}
