//go:build linux

package process

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// What a test does to a running cluster takes time, in which the run may end: on a busy
// machine the workers may get a processor when the test gets none. So a test that needs the
// run to go on holds its workers, from the moment in which it looks until it has done what it
// wants to.

// HeldWhen waits until something holds of the run. Then the workers stand still until goOn is
// called.
func (r *Run) HeldWhen(what string, limit time.Duration, holds func(context.Context) bool) (goOn func()) {
	r.T.Helper()
	if err := os.Mkdir(gateOf(r.Workdir), 0o700); err != nil {
		r.T.Fatal(err)
	}
	defer func() {
		if err := os.RemoveAll(gateOf(r.Workdir)); err != nil {
			r.T.Error(err)
		}
	}()
	var held []Child
	r.await(what, limit, func(ctx context.Context) bool {
		held = r.heldWith(held)
		// What does not stand still may be over before it has been looked at.
		if len(held) > 0 && holds(ctx) {
			return true
		}
		Work(r.T, held)
		return false
	})
	return func() { r.Signal(syscall.SIGCONT, held...) }
}

// Work lets workers that stand still go on for a moment: until they have had the processors
// for 20 ms, however long a busy machine takes to give them, or have waited for others.
func Work(t *testing.T, workers []Child) {
	used := func() (sum time.Duration) {
		for _, w := range workers {
			sum += w.used()
		}
		return sum
	}
	began, before := time.Now(), used()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	Signal(t, syscall.SIGCONT, workers...)
	for len(workers) > 0 && used()-before < 20*time.Millisecond && time.Since(began) < 500*time.Millisecond {
		<-tick.C
	}
	Signal(t, syscall.SIGSTOP, workers...)
}

// heldWith stops the workers that run, too, and returns those of both that are there. One
// that the test has stopped itself is none of them.
func (r *Run) heldWith(held []Child) (all []Child) {
	r.T.Helper()
	for _, w := range r.Children("worker") {
		if !w.Stopped || slices.ContainsFunc(held, func(c Child) bool { return c.PID == w.PID }) {
			all = append(all, w)
		}
	}
	r.Signal(syscall.SIGSTOP, all...)
	for _, w := range all {
		if err := os.WriteFile(filepath.Join(gateOf(r.Workdir), strconv.Itoa(w.PID)), nil, 0o600); err != nil {
			r.T.Fatal(err)
		}
	}
	return all
}

// HeldPast is HeldWhen shard 0 has passed the version; leader is the process that leads it.
func (r *Run) HeldPast(version uint64, limit time.Duration) (leader Child, goOn func()) {
	r.T.Helper()
	goOn = r.HeldWhen(fmt.Sprintf("shard 0 has passed version %d", version), limit, func(ctx context.Context) (ok bool) {
		leader, ok = r.leader(ctx, version)
		return ok
	})
	return leader, goOn
}

// HeldWithCheckpoint is HeldPast for a run that has a complete checkpoint, too.
func (r *Run) HeldWithCheckpoint(version uint64, limit time.Duration) {
	r.T.Helper()
	r.HeldWhen(fmt.Sprintf("shard 0 has passed version %d, and a checkpoint is complete", version), limit, func(ctx context.Context) bool {
		_, ok := r.leader(ctx, version)
		return ok && strings.Contains(r.LogOf("coordinator"), "checkpoint is complete")
	})
}

// HeldLogged is HeldWhen the coordinator has logged a text.
func (r *Run) HeldLogged(text string, limit time.Duration) (goOn func()) {
	r.T.Helper()
	return r.HeldWhen(fmt.Sprintf("the coordinator has logged %q", text), limit, func(context.Context) bool {
		return strings.Contains(r.LogOf("coordinator"), text)
	})
}

// SlowPast is HeldPast for a run whose workers stand still most of the time until
// atFullSpeed is called, so that it is not over before a test has done what it wants to.
func (r *Run) SlowPast(version uint64, limit time.Duration) (leader Child, atFullSpeed func()) {
	r.T.Helper()
	leader, _ = r.HeldPast(version, limit)
	return leader, r.Slow()
}

// SlowBetween is SlowPast for what may take long: past the last version the workers stand still
// until atFullSpeed is called. They are taken for dead then, and come back.
func (r *Run) SlowBetween(version, last uint64, limit time.Duration) (leader Child, atFullSpeed func()) {
	r.T.Helper()
	leader, _ = r.HeldPast(version, limit)
	return leader, Paced(r.T, r.Children("worker"), slow, func() bool {
		_, past := r.leader(context.Background(), last)
		return past
	})
}

// Slow lets the workers run a twentieth of the time, until atFullSpeed is called. They never
// stand still for so long that they would be taken for dead.
func (r *Run) Slow() (atFullSpeed func()) {
	r.T.Helper()
	return Paced(r.T, r.Children("worker"), slow, func() bool { return false })
}

// slow is the rest of workers that run a twentieth of the time.
const slow = 20

// Paced lets workers run for a moment again and again, and rest so many times as long after each,
// until they have done enough. Then they stand still until atFullSpeed is called.
func Paced(t *testing.T, workers []Child, rest int, enough func() bool) (atFullSpeed func()) {
	t.Helper()
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		defer Signal(t, syscall.SIGCONT, workers...)
		for !enough() {
			began := time.Now()
			Work(t, workers)
			select {
			case <-stop:
				return
			case <-time.After(min(time.Duration(rest)*time.Since(began), 2*time.Second)):
			}
		}
		<-stop
	}()
	atFullSpeed = sync.OnceFunc(func() { close(stop); <-stopped })
	t.Cleanup(atFullSpeed)
	return atFullSpeed
}
