package firstpass

import (
	"slices"
	"testing"
	"time"
)

var start = time.Unix(1000, 0)

// work lets a worker do pieces for as long as it gets some at a time, and returns their numbers.
func work(r *Round, worker string, workers []string, now time.Time) (done []int) {
	for {
		number, _, ok := r.Next(worker, workers, now)
		if !ok {
			return done
		}
		r.Done(number, Held([]byte(worker)), false, now)
		done = append(done, number)
	}
}

func want(t *testing.T, got []int, want ...int) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("pieces %v, want %v", got, want)
	}
}

func TestAFastWorkerDoesOnlyItsShare(t *testing.T) {
	r, all := NewRound(nil, make([][]byte, 6)), []string{"a", "b", "c"}
	r.Next("b", all[1:2], start) // the others come a moment later
	want(t, work(r, "c", all, start), 4, 5)
	want(t, work(r, "a", all, start), 1, 2)
	if _, ok := r.Merge("a", all, time.Time{}); ok {
		t.Error("a round is merged before its end")
	}
	want(t, work(r, "b", all, start), 0, 3)
	if results, ok := r.Merge("c", all, time.Time{}); !ok || joined(t, results...) != "baabcc" {
		t.Errorf("results %q", joined(t, results...))
	}
}

func TestThePiecesOfALostOrStuckWorkerGoToOthers(t *testing.T) {
	r, all := NewRound(nil, make([][]byte, 6)), []string{"a", "b", "c"}
	r.Next("b", all, start)
	r.Next("c", all, start)
	want(t, work(r, "a", all, start), 0, 1)
	want(t, work(r, "a", all[:2], start), 3) // c is lost, and b has had fewer
	want(t, work(r, "a", all[:2], start.Add(patienceMin)))
	for i, piece := range []int{5, 4, 2} {
		want(t, work(r, "a", all[:2], start.Add(time.Duration(i+1)*2*patienceMin)), piece)
	}
	if _, ok := r.Merge("a", all[:2], time.Time{}); !ok {
		t.Fatal("the round has not ended")
	}
	if _, ok := r.Merge("b", all[:2], time.Time{}); ok {
		t.Error("two workers merge")
	}
	r.Leave("a")
	if _, ok := r.Merge("b", all[:2], time.Time{}); !ok {
		t.Error("nobody merges in the place of a worker that has left")
	}
}

func TestAFaultEndsTheRoundOnceEarlierPiecesAreDone(t *testing.T) {
	r, all := NewRound(nil, make([][]byte, 3)), []string{"a", "b", "c"}
	for _, w := range all {
		r.Next(w, all, start)
	}
	r.Done(1, nil, true, start)
	r.Done(2, nil, false, start)
	if number, _, ok := r.Next("c", all, start); !ok || number != 1 {
		t.Fatal("no other worker tries the piece")
	}
	r.Done(1, nil, true, start)
	if _, ok := r.Merge("b", all, time.Time{}); ok {
		t.Error("an earlier fault may be missed")
	}
	r.Done(0, nil, false, start)
	if results, ok := r.Merge("b", all, time.Time{}); !ok || len(results) != 2 {
		t.Errorf("%d results", len(results))
	}
}

func TestALateMergeGoesToAnotherWorker(t *testing.T) {
	r, workers, now := NewRound(nil, nil), []string{"a", "b"}, time.Unix(1, 0)
	r.Merge("a", workers, now)
	_, early := r.Merge("b", workers, now.Add(patienceMin/2))
	if _, late := r.Merge("b", workers, now.Add(patienceMin)); early || !late {
		t.Errorf("b merges early: %t, and late: %t", early, late)
	}
}
