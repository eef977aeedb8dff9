package task

import (
	"testing"
	"time"
)

func TestAnEvaluationEndsWhileOneWorkerDelivers(t *testing.T) {
	workers := []string{"a", "b", "c", "d"}
	for _, blocks := range []int{1, 3, 40} {
		for _, sound := range workers {
			e, now := NewEvaluation(blocks), time.Unix(1, 0)
			for end := now.Add(time.Minute); e.Left() > 0 && now.Before(end); now = now.Add(100 * time.Millisecond) {
				e.Rebalance(workers)
				if late := e.Overtake(workers, now); len(late) > 0 && now.Before(time.Unix(1, 0).Add(blockPatience)) {
					t.Fatalf("%v are late at once", late)
				}
				for _, block := range e.Of(sound) {
					e.Done(block)
				}
			}
			if e.Left() > 0 {
				t.Errorf("only %s delivers: %d of %d blocks are left", sound, e.Left(), blocks)
			}
		}
	}
}
