package huge

import (
	"runtime"
	"slices"
	"testing"
)

func TestMakeGivesZerosAndKeepsItsNeighbors(t *testing.T) {
	var kept [][]int32
	for _, n := range []int{0, 1, page/4 - 1, page, page + 3, page, 3 * page / 4} {
		values := Make[int32](n)
		if len(values) != n || slices.ContainsFunc(values, func(x int32) bool { return x != 0 }) {
			t.Fatalf("%d values are not %d zeros", len(values), n)
		}
		for i := range values {
			values[i] = 7
		}
		if n != page { // the others leave used memory for the next ones
			kept = append(kept, values)
		}
		runtime.GC()
	}
	for _, values := range kept {
		if slices.Contains(values, 0) {
			t.Errorf("a slice of %d values has lost some", len(values))
		}
	}
}

func TestPopulateKeepsTheValues(t *testing.T) {
	values := Make[uint32](3 * page)
	for i := 0; i < len(values); i += page / 2 { // some pages stay untouched
		values[i] = uint32(i)
	}
	Populate(values)
	for i, v := range values {
		if written := i%(page/2) == 0; written && v != uint32(i) || !written && v != 0 {
			t.Fatalf("value %d is %d", i, v)
		}
	}
}
