package task

import (
	"fmt"
	"slices"
	"testing"
)

// branchesOf counts the largest branches of the tree that ascending lanes consist of.
func branchesOf(lanes []int) (n int) {
	for ; len(lanes) > 0; n++ {
		size := 1
		for lanes[0]%(2*size) == 0 && 2*size <= len(lanes) && lanes[2*size-1] == lanes[0]+2*size-1 {
			size *= 2
		}
		lanes = lanes[size:]
	}
	return n
}

func named(n int) (workers []string) {
	for i := range n {
		workers = append(workers, fmt.Sprintf("w%03d", i))
	}
	return workers
}

func TestLanesGoOutInFewBranchesAndNearlyEvenly(t *testing.T) {
	for _, lanes := range []int{1, 3, 4, 12, 32, 37, 64} {
		a := NewAssignment(lanes)
		for _, n := range []int{1, 2, 3, 5, 16, 15, 70, 63, 7, 3} {
			workers := named(n)
			a.rebalanceBranches(workers, &speeds{})
			pushes, most, busy := 0, 0, 0
			for _, w := range workers {
				own := a.Of(w)
				pushes, most, busy = pushes+branchesOf(own), max(most, len(own)), busy+min(1, len(own))
			}
			if even := (lanes + n - 1) / n; slices.Contains(a.owner, "") || 8*most > 9*even || busy != min(n, lanes) || pushes > 3*n {
				t.Errorf("%d lanes on %d workers, in %d pushes: %v", lanes, n, pushes, a.owner)
			}
			if lanes == 32 && n == 3 && pushes > 5 {
				t.Errorf("3 workers push 32 lanes in %d branches: %v", pushes, a.owner)
			}
			if a.rebalanceBranches(workers, &speeds{}) {
				t.Errorf("%d lanes on %d workers move although nothing has changed", lanes, n)
			}
		}
	}
}

// A lane that moves costs its new worker a seek in the data.
func TestFewLanesMoveWhenOneWorkerIsLostAndReplaced(t *testing.T) {
	for _, lanes := range []int{64, 256} {
		for lost := range 64 {
			a, workers := NewAssignment(lanes), named(64)
			a.rebalanceBranches(workers, &speeds{})
			for _, living := range [][]string{slices.Delete(slices.Clone(workers), lost, lost+1), workers} {
				before, moved := slices.Clone(a.owner), 0
				a.rebalanceBranches(living, &speeds{})
				for i := range before {
					if before[i] != a.owner[i] {
						moved++
					}
				}
				if moved > 2*lanes/64 {
					t.Fatalf("%d of %d lanes move with worker %d of 64", moved, lanes, lost)
				}
			}
		}
	}
}
