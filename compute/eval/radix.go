package eval

import (
	"slices"
	"sync"
)

// From so many pairs on, a radix sort is worth its second copy of them.
const radixMin = 1 << 10

// More elements than sortedAtOnce are divided at the median of a sample of pivotSample, and the parts are sorted side by side.
const sortedAtOnce, pivotSample = 1 << 16, 63

// sortPairs is slices.Sort, and several times as fast for pairs without weights.
func sortPairs(pairs []pair) { sortInParts(pairs, func(a, b pair) bool { return a < b }, sortFewPairs) }

func sortMembers(members []member) {
	sortInParts(members, func(a, b member) bool { return a.before(b) < 0 }, func(few []member) { slices.SortFunc(few, member.before) })
}

// sortInParts is a quicksort whose short parts go to sort. Equal elements must not differ in any way.
func sortInParts[T any](all []T, less func(a, b T) bool, sort func([]T)) {
	var parts sync.WaitGroup
	defer parts.Wait()
	for len(all) > sortedAtOnce {
		sample := make([]T, pivotSample)
		for i := range sample {
			sample[i] = all[i*(len(all)/pivotSample)]
		}
		sort(sample)
		below := partition(all, sample[pivotSample/2], less)
		if min(below, len(all)-below) < len(all)/16 { // most are equal, so dividing would gain little
			break
		}
		lower := all[:below]
		parts.Go(func() { sortInParts(lower, less, sort) })
		all = all[below:]
	}
	sort(all)
}

// partition moves the elements below a pivot to the front, and returns their number. It moves the others too, which saves a branch.
func partition[T any](all []T, pivot T, less func(a, b T) bool) (below int) {
	for i, x := range all {
		all[i], all[below] = all[below], x
		step := 0
		if less(x, pivot) {
			step = 1
		}
		below += step
	}
	return below
}

func sortFewPairs(pairs []pair) {
	if len(pairs) < radixMin || len(pairs) > sortedAtOnce || slices.ContainsFunc(pairs, pair.weighted) {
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
