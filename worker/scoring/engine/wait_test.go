package engine

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/fathom-train/fathom/worker/network"
)

// TestWhoIsBeingScoredLeavesFreeProcessorsAlone: it would try them in a loop otherwise, and synctest.Wait not return.
func TestWhoIsBeingScoredLeavesFreeProcessorsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Model{scorers: make(chan *network.Scorer, 1)}
		r := &Request{model: m, N: 1, scored: make(chan error, 1)}
		done := make(chan error, 1)
		go func() { done <- r.scoreTogether(t.Context()) }()
		synctest.Wait()
		if taken := m.small.next(nil); len(taken) != 1 { // by another request's goroutine
			t.Fatalf("%d requests wait", len(taken))
		}
		m.scorers <- nil
		synctest.Wait()
		r.scored <- nil
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// TestAFaultLeavesNobodyWaiting: requests that are scored together have its error at once, and the processor
// scores the next ones.
func TestAFaultLeavesNobodyWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Model{scorers: make(chan *network.Scorer, 1)}
		done := make(chan error, 3)
		for range cap(done) {
			r := &Request{model: m, N: 1, scored: make(chan error, 1)}
			go func() { done <- r.scoreTogether(t.Context()) }()
		}
		synctest.Wait()
		m.scorers <- nil // it panics
		synctest.Wait()
		if len(done) != cap(done) || len(m.scorers) != 1 {
			t.Fatalf("%d of %d requests are answered, %d processors free", len(done), cap(done), len(m.scorers))
		}
		for range cap(done) {
			if err := <-done; !errors.As(err, new(*Fault)) {
				t.Errorf("a request has %v", err)
			}
		}
	})
}
