package trainer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// What a worker pushes are the largest branches of the tree of lanes that it has all of,
// and no slot is lost.
func TestAdderPushesWholeBranches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lanes []int
		want  string
	}{
		{[]int{0}, "0+0"},
		{[]int{0, 1}, "0+1"},
		{[]int{1, 2}, "1+0 2+0"},
		{[]int{0, 1, 2, 3}, "0+3"},
		{[]int{2, 3, 4, 5, 6}, "2+1 4+1 6+0"},
		{[]int{0, 1, 2, 3, 4, 5, 6, 7, 8}, "0+7 8+0"},
		{[]int{0, 1, 3, 4, 5, 6, 7, 9}, "0+1 3+0 4+3 9+0"},
		{[]int{3, 0, 1}, "0+0 1+0 3+0"}, // not ascending
	} {
		a := newAdder(c.lanes, true, nil)
		backward := slices.Clone(c.lanes)
		slices.Reverse(backward)
		for _, order := range [][]int{c.lanes, backward} {
			got, freed := map[uint64][]string{}, 0
			for _, l := range order {
				for step := range uint64(2) {
					if s := a.add(&slot{Step: step, Lane: l}, func(*slot) { freed++ }); s != nil {
						got[s.Step] = append(got[s.Step], fmt.Sprintf("%d+%d", s.Lane, len(s.added.lanes)))
					}
				}
			}
			slices.Sort(got[1])
			if all := strings.Join(got[1], " "); all != c.want || len(got[0])+len(got[1])+freed != 2*len(c.lanes) || len(a.waiting) > 0 {
				t.Errorf("lanes %v: pushes %v, want %s in each step; %d slots are free, %d wait", order, got, c.want, freed, len(a.waiting))
			}
		}
	}
}
