package task

import (
	"cmp"
	"math/bits"
	"slices"
)

// rebalanceBranches is Rebalance for lanes. A worker adds up the lanes of a branch of their tree and pushes once for them,
// so it gets as few branches as its number of lanes allows. It keeps the lanes that it has where that fits.
func (a *Assignment) rebalanceBranches(workers []string, by *speeds) (moved bool) {
	before := slices.Clone(a.owner)
	workers = slices.Compact(slices.Sorted(slices.Values(workers)))
	held := a.heldBy(workers)
	clear(a.owner)
	unit := unitOf(len(a.owner), len(workers))
	quota := quotas(workers, held, len(a.owner)/unit)
	if uneven := by.quotas(workers, held, len(a.owner)); uneven != nil {
		quota = uneven
		unit = 1
	}
	// With the large branches first, there is always room for the smaller ones.
	for size := 1 << bits.Len(uint(len(a.owner))); size >= unit; size /= 2 {
		type choice struct {
			worker      string
			first, kept int
		}
		var choices []choice
		for _, w := range workers {
			for first := 0; quota[w]*unit&size != 0 && first+size <= len(a.owner); first += size {
				lo, _ := slices.BinarySearch(held[w], first)
				hi, _ := slices.BinarySearch(held[w], first+size)
				choices = append(choices, choice{w, first, hi - lo})
			}
		}
		slices.SortStableFunc(choices, func(x, y choice) int { return cmp.Compare(y.kept, x.kept) })
		for _, c := range choices {
			if quota[c.worker]*unit&size != 0 && a.owner[c.first] == "" {
				quota[c.worker] -= size / unit
				for lane := range size {
					a.owner[c.first+lane] = c.worker
				}
			}
		}
	}
	return !slices.Equal(before, a.owner)
}

// unitOf is the size of the smallest branch that is handed out: the largest one with which no more workers idle, and the
// busiest gets at most an eighth more lanes than it would lane by lane.
func unitOf(lanes, workers int) (unit int) {
	most := func(unit int) int { return (lanes/unit + workers - 1) / workers * unit }
	for unit = 1; workers > 0 && lanes%(2*unit) == 0 && lanes/(2*unit) >= workers && 8*most(2*unit) <= 9*most(1); {
		unit *= 2
	}
	return unit
}
