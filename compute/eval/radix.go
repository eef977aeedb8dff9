package eval

import "slices"

// Between so many pairs, a radix sort is worth its second copy of them.
const radixMin, radixMax = 1 << 10, 1 << 18

// sortPairs is slices.Sort, and several times as fast for pairs without weights.
func sortPairs(pairs []pair) {
	if len(pairs) < radixMin || len(pairs) > radixMax || slices.ContainsFunc(pairs, pair.weighted) {
		slices.Sort(pairs)
		return
	}
	from, to := pairs, make([]pair, len(pairs))
	for shift := 32; shift < 64; shift += 8 { // an even number of passes, so the last one writes to pairs
		var next [256]int32
		for _, p := range from {
			next[byte(p>>shift)]++
		}
		var sum int32
		for digit, n := range next {
			next[digit] = sum
			sum += n
		}
		for _, p := range from {
			to[next[byte(p>>shift)]] = p
			next[byte(p>>shift)]++
		}
		from, to = to, from
	}
}
