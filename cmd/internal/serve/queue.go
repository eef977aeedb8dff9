package serve

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// A request waits up to longWait, so that a burst is answered in full. If one was refused within that time, or if quitsMin
	// clients have given up, the server is overloaded. Requests then wait for shortWait at most, and only shortQueue for each place.
	longWait   = time.Second
	quitsMin   = 4
	shortWait  = 100 * time.Millisecond
	shortQueue = 16
	// inOrder is the wait up to which the oldest request always comes first.
	inOrder = 20 * time.Millisecond
	// queueMax bounds the waiting requests of a model, and longQueue those for each place. Over HTTP each has a connection, and a
	// processor that has to look after many thousands of them has no time left to score.
	queueMax  = 4096
	longQueue = 1024
	// batchRecords is how many records of small requests may wait for each processor, to be scored together.
	batchRecords = 64
)

// processors is read at start, because package scheduling may raise GOMAXPROCS later.
var processors = runtime.GOMAXPROCS(0)

// queue gives the requests of one model a place for each processor. They wait before they are decoded, so a refusal costs little.
//
// While the queue grows or clients give up, the newest request comes first, because the oldest would be answered too late.
// A fixed pool of patient clients causes neither. It is served in order, or else its oldest requests would starve.
type queue struct {
	places int

	mu sync.Mutex
	// taken counts the places in use, and batched the records of the requests that have given theirs up to join a batch.
	taken, batched int
	waiting        []*waiter
	// longest is the most that have waited since the queue was empty.
	longest int
	// pressed is when longest has last risen or a client has given up, and refused when a request has last waited in vain.
	pressed, refused time.Time
	// quits counts the clients that have given up since firstQuit.
	quits     int
	firstQuit time.Time
	// overloadWait is how long a request may wait in this spell of overload.
	overloadWait time.Duration
}

// waiter is told nil when it gets a place, or else why not.
type waiter struct {
	since time.Time
	told  chan error
}

// turn is the place of a request.
type turn struct {
	queue  *queue // nil once it is left
	waited time.Duration
	// batched counts the request's records after joinBatch, and is 0 while it has a place of its own.
	batched int
}

// enter waits for a place, which the caller must leave. After an error, the result only tells the time.
func (q *queue) enter(ctx context.Context) (turn, error) {
	w := q.arrive()
	if w == nil {
		// Short requests are never preempted, so others would otherwise wait in Go's scheduler, and not here.
		runtime.Gosched()
		return turn{queue: q}, nil
	}
	late := time.NewTimer(longWait)
	defer late.Stop()
	var err error
	select {
	case err = <-w.told:
	case <-late.C:
		err = q.giveUp(w, engine.ErrBusy, q.noteRefusal)
	case <-ctx.Done():
		err = q.giveUp(w, context.Cause(ctx), q.noteQuit)
	}
	if err != nil {
		return turn{waited: time.Since(w.since)}, err
	}
	return turn{queue: q, waited: time.Since(w.since)}, nil
}

// arrive takes a free place and returns nil, or else joins the queue.
func (q *queue) arrive() *waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.taken < q.places {
		q.taken++
		return nil
	}
	w := &waiter{since: time.Now(), told: make(chan error, 1)}
	q.waiting = append(q.waiting, w)
	if len(q.waiting) > q.longest {
		q.longest = len(q.waiting)
		q.pressed = w.since
	}
	q.shed(w.since)
	return w
}

// giveUp ends a wait and has it noted, unless the waiter has been told just now.
func (q *queue) giveUp(w *waiter, why error, note func(now time.Time, waited time.Duration)) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.waiting, w); i >= 0 {
		now := time.Now()
		note(now, now.Sub(w.since))
		q.tell(i, why)
	}
	return <-w.told
}

func (q *queue) overloaded(now time.Time) bool { return now.Sub(q.refused) < longWait }

// noteRefusal begins a spell of overload, or lets it go on.
func (q *queue) noteRefusal(now time.Time, _ time.Duration) {
	if !q.overloaded(now) {
		q.overloadWait = shortWait
	}
	q.refused = now
}

// noteQuit counts a client that has given up. Several of them prove overload, and tell by when a refusal must come to be of use.
func (q *queue) noteQuit(now time.Time, waited time.Duration) {
	q.pressed = now
	if now.Sub(q.firstQuit) >= longWait {
		q.quits = 0
		q.firstQuit = now
	}
	q.quits++
	if q.quits >= quitsMin {
		q.noteRefusal(now, waited)
		q.overloadWait = min(q.overloadWait, max(waited/2, inOrder/2))
	}
}

// shed refuses the oldest requests if too many wait, or if the server is overloaded.
func (q *queue) shed(now time.Time) {
	for len(q.waiting) > 0 {
		waited := now.Sub(q.waiting[0].since)
		hopeless := waited > q.overloadWait || len(q.waiting) > shortQueue*q.places
		if !(hopeless && q.overloaded(now)) && len(q.waiting) <= min(queueMax, longQueue*q.places) {
			return
		}
		q.noteRefusal(now, waited)
		q.tell(0, engine.ErrBusy)
	}
}

// tell takes a waiter out of the queue.
func (q *queue) tell(i int, err error) {
	q.waiting[i].told <- err
	q.waiting = slices.Delete(q.waiting, i, i+1)
	if len(q.waiting) == 0 {
		q.longest = 0
	}
}

// passOn gives a place to the next waiter, or frees it.
func (q *queue) passOn() {
	var now time.Time
	if len(q.waiting) > 0 {
		now = time.Now()
		q.shed(now)
	}
	switch {
	case len(q.waiting) == 0:
		q.taken--
	case now.Sub(q.pressed) < shortWait && now.Sub(q.waiting[0].since) > inOrder:
		q.tell(len(q.waiting)-1, nil)
	default:
		q.tell(0, nil)
	}
}

// joinBatch passes the place on if a request has few records, so that others can be decoded and scored together with it.
func (t *turn) joinBatch(records int) {
	q := t.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if records > 0 && q.batched+records <= q.places*batchRecords {
		t.batched = records
		q.batched += records
		q.passOn()
	}
}

// leave may be called several times. Call it before the answer is written, because a client may read slowly.
func (t *turn) leave() {
	q := t.queue
	if q == nil {
		return
	}
	t.queue = nil
	q.mu.Lock()
	defer q.mu.Unlock()
	q.batched -= t.batched
	if t.batched == 0 {
		q.passOn()
	}
}
