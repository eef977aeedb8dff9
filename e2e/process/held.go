//go:build linux

package process

import (
	"context"
	"fmt"
	"time"
)

// What a test does to a running cluster takes time, in which the run may end. So a test that needs the run to go on
// holds its workers at the run's gate. That also holds workers that start later. It lasts until goOn is called, until
// the next hold replaces it, or until the test waits for the Result.

// HeldPast waits until shard 0 has reached the version, beyond which the workers compute no step. leader is the
// process that leads the shard.
func (r *Run) HeldPast(version uint64, limit time.Duration) (leader Child, goOn func()) {
	r.T.Helper()
	r.Gate.StopAfter(version)
	return r.LeaderPast(version, limit), r.Gate.Open
}

// HeldWithCheckpoint is HeldPast for a run that has a complete checkpoint, too. One must be due by that version.
func (r *Run) HeldWithCheckpoint(version uint64, limit time.Duration) {
	r.T.Helper()
	r.HeldPast(version, limit)
	r.Logged("checkpoint is complete", limit)
}

// HeldWhen waits until something holds of the run, and looks before every step, order and remote task of a worker. From
// then on the workers begin none of these.
func (r *Run) HeldWhen(what string, limit time.Duration, holds func(context.Context) bool) (goOn func()) {
	r.T.Helper()
	r.Gate.Tick()
	r.await(what, limit, func(ctx context.Context) bool {
		if holds(ctx) {
			return true
		}
		r.Gate.Tick()
		return false
	})
	return r.Gate.Open
}

// HeldLogged is HeldWhen the coordinator has logged a text.
func (r *Run) HeldLogged(text string, limit time.Duration) (goOn func()) {
	r.T.Helper()
	return r.HeldWhen(fmt.Sprintf("the coordinator has logged %q", text), limit, func(context.Context) bool {
		return r.hasLogged(text)
	})
}

// SlowBetween is HeldPast for a test that needs training to go on meanwhile. The workers go slowly up to the last
// version, and wait there until atFullSpeed is called.
func (r *Run) SlowBetween(version, last uint64, limit time.Duration) (leader Child, atFullSpeed func()) {
	r.T.Helper()
	leader, atFullSpeed = r.HeldPast(version, limit)
	r.Gate.SlowUpTo(last)
	return leader, atFullSpeed
}
