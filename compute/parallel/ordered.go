package parallel

import (
	"context"
	"io"
	"math"
	"slices"
	"sync"
)

// Ordered is a parallel map that hands on its results in order. A piece of work is a P with its number, and goes through Read, Work
// and the Stages. The P still has the contents of an earlier piece, whose memory can be used again.
type Ordered[P any] struct {
	// Threads bounds the goroutines, of which the caller's is number 0. At most two pieces for each exist at a time.
	//
	// The threads share the thread budget. So a caller that takes Threads() gets all cores, or only its share of them if
	// it is itself a piece of another map.
	Threads int
	// Read begins the pieces, one at a time. It returns io.EOF after the last one. If it is nil, Pieces is their number.
	Read   func(i int, piece *P) error
	Pieces int
	// Work runs side by side. No two calls with the same thread overlap, so each thread can have buffers of its own.
	Work func(ctx context.Context, thread, i int, piece *P) error
	// Each of the Stages gets one piece at a time, in their order. Different stages run side by side, on the same threads.
	Stages []func(i int, piece *P) error
}

// Run returns the error that a plain loop would meet first. The last stage has then seen the same pieces as in that loop, and the
// context of those that were under way is cancelled.
func (m Ordered[P]) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := math.MaxInt // until Read finds it
	if m.Read == nil {
		end = m.Pieces
		m.Threads = min(m.Threads, m.Pieces)
		m.Read = func(int, *P) error { return nil }
	}
	ring := 1
	if m.Threads > 1 {
		ring = 2 * m.Threads
		for range m.Threads {
			defer Occupy()()
		}
	}
	r := &run[P]{Ordered: m, ctx: ctx, cancel: cancel, pieces: make([]P, ring), computed: make([]bool, ring),
		next: make([]int, len(m.Stages)+1), busy: make([]bool, len(m.Stages)), end: end}
	r.changed.L = &r.mu
	var others sync.WaitGroup
	for thread := 1; thread < m.Threads; thread++ {
		others.Go(func() { r.loop(thread) })
	}
	r.loop(0)
	others.Wait()
	return r.err
}

// InOrder runs an Ordered map of n pieces that need no reading.
func InOrder[P any](ctx context.Context, n, threads int, work func(ctx context.Context, thread, i int, piece *P) error, stages ...func(i int, piece *P) error) error {
	return Ordered[P]{Threads: threads, Pieces: n, Work: work, Stages: stages}.Run(ctx)
}

// run is the state of an Ordered map.
type run[P any] struct {
	Ordered[P]
	ctx    context.Context
	cancel context.CancelFunc
	// pieces is a ring. A piece has its place from its start until it has left the last stage.
	pieces []P

	mu      sync.Mutex // guards what follows
	changed sync.Cond
	// started counts the pieces whose reading has begun, and reading says that the last one's has not ended.
	started int
	reading bool
	// computed marks the pieces in the ring that wait for the work on earlier ones.
	computed []bool
	// next has for each stage how many pieces have reached it, and then how many have left the last one.
	next []int
	busy []bool // by stage
	// end is the number of pieces, or that of the first which has failed, with err.
	end int
	err error
}

// loop is the life of a thread. It prefers stages to new pieces, because they free the ring.
func (r *run[P]) loop(thread int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.finished() < r.end {
		if stage := r.readyStage(); stage >= 0 {
			r.pass(stage)
		} else if r.canStart() {
			r.compute(thread)
		} else {
			r.changed.Wait()
		}
	}
	r.cancel()
	r.changed.Broadcast()
}

// finished returns how many pieces have left the last stage.
func (r *run[P]) finished() int { return r.next[len(r.Stages)] }

func (r *run[P]) canStart() bool {
	return !r.reading && r.started < min(r.end, r.finished()+len(r.pieces))
}

// readyStage returns the last idle stage for which a piece waits, or -1.
func (r *run[P]) readyStage() int {
	for stage := range slices.Backward(r.Stages) {
		if !r.busy[stage] && r.next[stage+1] < min(r.end, r.next[stage]) {
			return stage
		}
	}
	return -1
}

// compute reads the next piece and works on it.
func (r *run[P]) compute(thread int) {
	i := r.started
	r.started++
	r.reading = true
	err := r.unlocked(i, r.Read)
	r.reading = false
	if err == io.EOF {
		r.endAt(i, nil)
		return
	}
	if err == nil {
		err = r.unlocked(i, func(i int, piece *P) error {
			if err := context.Cause(r.ctx); err != nil {
				return err
			}
			return r.Work(r.ctx, thread, i, piece)
		})
	}
	if err != nil {
		r.endAt(i, err)
		return
	}
	r.computed[i%len(r.pieces)] = true
	for r.computed[r.next[0]%len(r.pieces)] {
		r.computed[r.next[0]%len(r.pieces)] = false
		r.next[0]++
	}
}

// pass takes the next piece through a stage.
func (r *run[P]) pass(stage int) {
	i := r.next[stage+1]
	r.busy[stage] = true
	err := r.unlocked(i, r.Stages[stage])
	r.busy[stage] = false
	if err != nil {
		r.endAt(i, err)
		return
	}
	r.next[stage+1]++
}

// endAt ends the run before a piece, unless it ends earlier.
func (r *run[P]) endAt(i int, err error) {
	if i < r.end {
		r.end, r.err = i, err
	}
}

// unlocked calls f with a piece. If more is to be done, one other thread is woken first, which then does the same.
func (r *run[P]) unlocked(i int, f func(i int, piece *P) error) error {
	if r.readyStage() >= 0 || r.canStart() {
		r.changed.Signal()
	}
	r.mu.Unlock()
	defer r.mu.Lock() // also in a panic, which loop would hide by unlocking twice
	return f(i, &r.pieces[i%len(r.pieces)])
}
