package engine

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/worker/network"
)

// TestTooManyRequests: who would wait too long is told, and who has left waits no more.
func TestTooManyRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Model{scorers: make(chan *network.Scorer, 1)}
		begun := time.Now()
		if _, err := m.scorer(t.Context()); !errors.Is(err, ErrBusy) || time.Since(begun) != waitMost {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		left, leave := context.WithCancel(t.Context())
		leave()
		if _, err := m.scorer(left); !errors.Is(err, context.Canceled) {
			t.Errorf("without a client: %v", err)
		}
		m.waiting.Store(waitingMax)
		begun = time.Now()
		if _, err := m.scorer(t.Context()); !errors.Is(err, ErrBusy) || !time.Now().Equal(begun) {
			t.Errorf("behind %d others, after %v: %v", waitingMax, time.Since(begun), err)
		}
		m.scorers <- nil
		if _, err := m.scorer(t.Context()); err != nil {
			t.Error(err)
		}
		if n := m.waiting.Load(); n != waitingMax {
			t.Errorf("%d wait, want %d", n, waitingMax)
		}
	})
}

func TestPatientRequestsWaitUntilTheirContextsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Model{Patient: true}
		m.waiting.Store(waitingMax)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		for _, n := range []int{1, smallMax + 1} {
			go func() {
				if err := (&Request{model: m, N: n}).score(ctx); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("%d records: %v", n, err)
				}
			}()
		}
		<-ctx.Done()
		synctest.Wait()
	})
}
