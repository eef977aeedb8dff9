package parallel

import (
	"context"
	"sync"

	"github.com/fathom-train/fathom/compute/gemm"
)

// InOrder computes the pieces 0 to n-1 side by side, and hands their results to some stages in that order.
//
// work computes a piece on one of up to so many threads, of which the caller is number 0. No two calls with the same thread
// overlap, so each thread can have buffers of its own. The result still has the contents of an earlier piece, whose memory can be
// used again. At most two results for each thread exist at a time.
//
// A stage gets one piece at a time, after the stages before it are done with that piece. Different stages run side by side, on the
// same threads. The error is the one that a plain loop would meet first, and the last stage has then seen the same pieces as in
// that loop. The context of the pieces that are under way is then cancelled.
//
// The threads share those of package gemm. So a caller that asks for gemm.Threads() gets all cores, or only its share of them if
// it is itself a piece of another call.
func InOrder[R any](ctx context.Context, n, threads int, work func(ctx context.Context, thread, i int, result *R) error, stages ...func(i int, result *R) error) error {
	threads = max(1, min(threads, n))
	window := 2 * threads
	if threads == 1 {
		window = 1
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p := &pipeline[R]{ctx: ctx, cancel: cancel, work: work, stages: stages, end: n,
		results: make([]R, window), computed: make([]bool, window), next: make([]int, len(stages)+1), busy: make([]bool, len(stages))}
	p.changed.L = &p.mu
	if threads == 1 {
		p.run(0)
		return p.err
	}
	for range threads {
		defer gemm.Occupy()()
	}
	var others sync.WaitGroup
	for thread := 1; thread < threads; thread++ {
		others.Go(func() { p.run(thread) })
	}
	p.run(0)
	others.Wait()
	return p.err
}

// pipeline is the state of a call of InOrder.
type pipeline[R any] struct {
	ctx    context.Context
	cancel context.CancelFunc
	work   func(ctx context.Context, thread, i int, result *R) error
	stages []func(i int, result *R) error
	// results is a ring. A piece has its place from its start until it has left the last stage.
	results []R

	mu      sync.Mutex // guards what follows
	changed sync.Cond
	// started is the number of pieces that have been started, and computed marks those in the ring that wait for the pieces before them.
	started  int
	computed []bool
	// next has for each stage how many pieces have reached it, and then how many have left the last one.
	next []int
	busy []bool // by stage
	// end is the first piece that has failed, with err, or else the number of pieces.
	end int
	err error
}

// run is the loop of a thread. It prefers stages to new pieces, because they free the ring.
func (p *pipeline[R]) run(thread int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.finished() < p.end {
		if stage := p.readyStage(); stage >= 0 {
			p.pass(stage)
		} else if p.canStart() {
			p.compute(thread)
		} else {
			p.changed.Wait()
		}
	}
	p.cancel()
	p.changed.Broadcast()
}

// finished returns how many pieces have left the last stage.
func (p *pipeline[R]) finished() int { return p.next[len(p.stages)] }

func (p *pipeline[R]) canStart() bool { return p.started < min(p.end, p.finished()+len(p.results)) }

// readyStage returns the last idle stage for which a piece waits, or -1.
func (p *pipeline[R]) readyStage() int {
	for stage := len(p.stages) - 1; stage >= 0; stage-- {
		if !p.busy[stage] && p.next[stage+1] < min(p.end, p.next[stage]) {
			return stage
		}
	}
	return -1
}

// compute starts the next piece, and waits for it.
func (p *pipeline[R]) compute(thread int) {
	i := p.started
	p.started++
	done := p.unlocked(i, func(result *R) error {
		if err := context.Cause(p.ctx); err != nil {
			return err
		}
		return p.work(p.ctx, thread, i, result)
	})
	p.computed[i%len(p.results)] = done
	for p.computed[p.next[0]%len(p.results)] {
		p.computed[p.next[0]%len(p.results)] = false
		p.next[0]++
	}
}

// pass takes the next piece through a stage.
func (p *pipeline[R]) pass(stage int) {
	i := p.next[stage+1]
	p.busy[stage] = true
	if p.unlocked(i, func(result *R) error { return p.stages[stage](i, result) }) {
		p.next[stage+1]++
	}
	p.busy[stage] = false
}

// unlocked calls f with the result of a piece, and reports whether it has succeeded. Another thread is woken first if more is to
// be done. That one does the same, so no thread is woken in vain.
func (p *pipeline[R]) unlocked(i int, f func(result *R) error) bool {
	if p.readyStage() >= 0 || p.canStart() {
		p.changed.Signal()
	}
	err := func() error {
		p.mu.Unlock()
		defer p.mu.Lock() // also in a panic, which run must not hide by unlocking twice
		return f(&p.results[i%len(p.results)])
	}()
	if err != nil && i < p.end {
		p.end, p.err = i, err
	}
	return err == nil
}
