package hold

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// arrive lets a worker wait before a step. passed reports whether it has gone on, however long it is given.
func arrive(t *testing.T, g *Gate, step uint64) (passed func() bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := wait(t.Context(), g.Dir(), step); err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}()
	synctest.Wait()
	return func() bool {
		select {
		case <-done:
			return true
		case <-time.After(time.Second):
			return false
		}
	}
}

func TestNoStepBeyondTheLastOnePasses(t *testing.T) {
	for name, limit := range map[string]func(*Gate, uint64){"at full speed": (*Gate).StopAfter, "slowly": (*Gate).SlowUpTo} {
		synctest.Test(t, func(t *testing.T) {
			g := New(t, t.TempDir())
			limit(g, 7)
			if !arrive(t, g, 7)() || !arrive(t, g, 0)() {
				t.Errorf("%s: the last step or other work is held", name)
			}
			passed := arrive(t, g, 8)
			if passed() {
				t.Errorf("%s: a step beyond the last one passes", name)
			}
			g.Open()
			if !passed() {
				t.Errorf("%s: the open gate holds a step", name)
			}
		})
	}
}

func TestWorkWaitsForTheSecondTickAfterItsArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(t, t.TempDir())
		for range 5 {
			g.Tick()
		}
		passed := arrive(t, g, 0)
		g.Tick()
		if passed() {
			t.Error("the work passes after one tick")
		}
		g.Tick()
		if !passed() {
			t.Error("the work is held after two ticks")
		}
	})
}
