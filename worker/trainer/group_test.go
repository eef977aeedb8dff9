package trainer

import (
	"fmt"
	"testing"
)

func TestLanesAreCutIntoGroupsThatAreBranches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lanes                   []int
		adds                    bool
		bundleLanes, groupLanes int
		want                    string
	}{
		{[]int{0, 1, 2, 3}, true, 64, 4, "[[[0 1 2 3]]]"},
		{[]int{0, 1, 2, 3}, true, 64, 1, "[[[0] [1] [2] [3]]]"},
		{[]int{0, 1, 2, 3}, false, 2, 4, "[[[0] [1]] [[2] [3]]]"},
		{[]int{0, 1, 2, 3}, true, 3, 4, "[[[0 1]] [[2 3]]]"},
		{[]int{1, 2, 3, 4, 5, 6, 7, 9}, true, 4, 4, "[[[1] [2 3]] [[4 5 6 7]] [[9]]]"},
		{[]int{0, 1, 2, 3, 4, 5, 6, 7}, true, 8, 4, "[[[0 1 2 3] [4 5 6 7]]]"},
	} {
		branch := newAdder(c.lanes, c.adds, nil).branch
		if got := fmt.Sprint(cutLanes(c.lanes, branch, c.bundleLanes, c.groupLanes)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
