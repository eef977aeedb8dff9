package parallel

import (
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
)

func TestTheLowestErrorWinsEvenIfItComesLast(t *testing.T) {
	last := make(chan struct{})
	got, err := Map(4, 2, func(i int) (int, error) {
		switch i {
		case 0:
			<-last
		case 3:
			close(last)
		}
		return i * i, fmt.Errorf("piece %d", i)
	})
	if !slices.Equal(got, []int{0, 1, 4, 9}) || fmt.Sprint(err) != "piece 0" {
		t.Errorf("got %v and the error %v", got, err)
	}
}

func TestForCallsEachNumberOnceAndNoThreadTwiceAtATime(t *testing.T) {
	for _, threads := range []int{0, 1, 3, 200} {
		calls := make([]int, 100)
		busy := make([]atomic.Bool, max(1, threads))
		For(len(calls), threads, func(thread, i int) {
			if busy[thread].Swap(true) {
				t.Errorf("two calls overlap on thread %d of %d", thread, threads)
			}
			runtime.Gosched()
			calls[i]++
			busy[thread].Store(false)
		})
		if slices.Min(calls) != 1 || slices.Max(calls) != 1 {
			t.Errorf("%d threads made these calls: %v", threads, calls)
		}
	}
}
