package engine

import (
	"context"
	"errors"
	"time"

	"github.com/fathom-train/fathom/worker/network"
)

const (
	// waitingMax is how many requests may wait for a scorer, and waitMost how long. Beyond that they are refused,
	// because a late answer is of no use to the client.
	waitingMax = 4096
	waitMost   = time.Second
)

// ErrBusy means that the server is overloaded.
var ErrBusy = errors.New("more requests come than can be answered: try again in a second, or start more servers")

// Stages has the times at which a request arrived, was decoded, got a scorer, and was scored.
type Stages struct {
	Begun, Read, Taken, Scored time.Time
	// Queued is how long it has waited before it was decoded.
	Queued time.Duration
}

// scorer waits for a free scorer. Each model has its own, so a busy model does not fill the queue of another.
func (m *Model) scorer(ctx context.Context) (*network.Scorer, error) {
	select {
	case s := <-m.scorers:
		return s, nil
	default:
	}
	defer m.waiting.Add(-1)
	if m.waiting.Add(1) > waitingMax && !m.Patient {
		return nil, ErrBusy
	}
	late := m.lateTimer()
	defer late.Stop()
	select {
	case s := <-m.scorers:
		return s, nil
	case <-late.C:
		return nil, ErrBusy
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// lateTimer fires when a request has waited too long.
func (m *Model) lateTimer() *time.Timer {
	late := time.NewTimer(waitMost)
	if m.Patient {
		late.Stop()
	}
	return late
}
