package engine

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/request"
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

// Dynamic batching. For a single record, reading the network's weights from memory takes longer than the arithmetic,
// and a batch reads them only once. So the first waiting request that gets a scorer also scores the other small ones.
// A request is small up to smallMax records and smallValuesMax values. A batch has up to togetherMax records.
const (
	smallMax       = 8
	smallValuesMax = 4096
	togetherMax    = 64
)

// together is the queue of small requests, oldest first.
type together struct {
	mu      sync.Mutex
	waiting []*Request
}

func (t *together) add(r *Request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting = append(t.waiting, r)
}

// has reports whether a request is still queued.
func (t *together) has(r *Request) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.waiting, r)
}

// remove takes a request out of the queue, and reports whether it was still there.
func (t *together) remove(r *Request) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.Index(t.waiting, r)
	if i < 0 {
		return false
	}
	t.waiting = slices.Delete(t.waiting, i, i+1)
	return true
}

// next removes and returns the next batch.
func (t *together) next(dst []*Request) []*Request {
	t.mu.Lock()
	defer t.mu.Unlock()
	records, n := 0, 0
	for n < len(t.waiting) && records+t.waiting[n].N <= togetherMax {
		records += t.waiting[n].N
		n++
	}
	dst = append(dst[:0], t.waiting[:n]...)
	t.waiting = slices.Delete(t.waiting, 0, n)
	return dst
}

// scoreTogether waits until the request is scored, by this goroutine or by that of another request.
func (r *Request) scoreTogether(ctx context.Context) error {
	m := r.model
	defer m.waiting.Add(-1)
	if m.waiting.Add(1) > waitingMax && !m.Patient {
		return ErrBusy
	}
	m.small.add(r)
	// Yield to goroutines that are still decoding requests, so that those can join the batch.
	runtime.Gosched()
	select {
	case err := <-r.scored:
		return err
	case s := <-m.scorers:
		if r.scoreWaiting(s) {
			return <-r.scored
		}
	default:
	}
	late := m.lateTimer()
	defer late.Stop()
	for {
		var left error
		select {
		case err := <-r.scored:
			return err
		case s := <-m.scorers:
			if r.scoreWaiting(s) {
				return <-r.scored
			}
			continue
		case <-late.C:
			left = ErrBusy
		case <-ctx.Done():
			left = context.Cause(ctx)
		}
		if m.small.remove(r) {
			return left
		}
		return <-r.scored // another goroutine is scoring it
	}
}

// batch has the reusable buffers of one batch.
type batch struct {
	requests []*Request
	records  request.Records
}

var batches = sync.Pool{New: func() any { return new(batch) }}

// scoreWaiting scores the oldest queued requests. It reports whether r has left the queue, in this batch or another.
func (r *Request) scoreWaiting(s *network.Scorer) bool {
	m := r.model
	b := batches.Get().(*batch)
	b.requests = m.small.next(b.requests)
	scoreAll(s, b.requests, &b.records)
	clear(b.requests)
	batches.Put(b)
	m.scorers <- s
	return !m.small.has(r)
}

// scoreAll scores a batch and notifies each request. If the batch fails, for example because one score is NaN, the
// requests are scored one by one, so that only the bad one fails.
func scoreAll(s *network.Scorer, requests []*Request, all *request.Records) {
	if len(requests) == 0 {
		return // other scorers have emptied the queue
	}
	if len(requests) == 1 {
		requests[0].scored <- requests[0].scoreWith(s)
		return
	}
	taken := time.Now()
	scores, err := requests[0].model.guard(func() ([]float32, error) {
		all.Reset()
		for _, r := range requests {
			all.Append(&r.records)
		}
		return s.Score(context.Background(), all)
	})
	errors.As(err, &requests[0].Fault) // a panic is logged even if the retries succeed
	for _, r := range requests {
		r.Stages.Taken = taken
		if err != nil {
			r.scored <- r.scoreWith(s)
			continue
		}
		n := r.N * r.model.Head.Width
		r.scores, scores = append(r.scores[:0], scores[:n]...), scores[n:]
		r.Stages.Scored = time.Now()
		r.scored <- nil
	}
}
