package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/wire"
)

// combineWait bounds how long a push waits for the one it can be added to. No time is lost
// by it, as the step needs both; who has not come by then is slow, or has died.
const combineWait = time.Second

// relayedWait takes its place where the relays have told the worker that its lanes have arrived. Then the wait does not
// make the lane look late, and can last until a slow or dead worker has been replaced.
const relayedWait = 5 * time.Second

// Push is Propose for the gradients of some lanes: those of different workers may become
// one entry of the log. It is for the leader. The memory of the chunks can be used again afterwards.
func (g *Group) Push(ctx context.Context, id wire.PushID, chunks [][]byte) ([]fsm.Result, error) {
	var to shardLog = g
	if g.cfg.Replicated != nil {
		to = timedLog{g, func(proposed time.Time) { g.cfg.Replicated(id, proposed) }}
	}
	return g.pushes.join(ctx, to, id, [][][]byte{chunks})
}

// timedLog reports when it was called, once it has proposed something.
type timedLog struct {
	shardLog
	told func(proposed time.Time)
}

func (l timedLog) Propose(ctx context.Context, chunks [][]byte) ([]fsm.Result, error) {
	defer l.told(time.Now())
	return l.shardLog.Propose(ctx, chunks)
}

// Alone says that a push comes in several requests, which Propose takes: Push adds nothing
// to it.
func (g *Group) Alone(id wire.PushID) { g.pushes.alone(g, id) }

// ReleasePushes lets go by themselves all that Push keeps waiting for others.
func (g *Group) ReleasePushes() { g.pushes.release() }

// combiner adds up pushes of different workers before they are proposed, so that the log
// of a shard and its followers get one sum for a step, however many workers there are.
// Only what makes up a branch of the tree of lanes is added, so it does not show in the
// model.
//
// Nothing is acknowledged before it is committed: what waits here is lost with the leader,
// and its senders push it again.
type combiner struct {
	log   *recent // lends the memory of sums; nil: they have new memory
	mu    sync.Mutex
	steps map[uint64]branches // that are open
}

// branch is a part of the tree of lanes: a power of two of them, from a multiple of it on.
type branch struct{ first, lanes int }

func branchOf(id wire.PushID) branch { return branch{int(id.Lane), 1 + int(id.More)} }
func (b branch) beside() branch      { return branch{b.first ^ b.lanes, b.lanes} }
func (b branch) parent() branch      { return branch{b.first &^ b.lanes, 2 * b.lanes} }

// branches are the pushes of a step that wait for the one beside them. A nil stands for one
// that nobody can be added to: it is on its way already, or comes in parts.
type branches map[branch]*waiting

type waiting struct {
	pushes [][][]byte   // that make up the branch, in the order of their lanes
	end    chan outcome // gets one
}

// outcome is what became of the sum with a push; alone tells the push to go by itself.
type outcome struct {
	results []fsm.Result
	err     error
	alone   bool
}

func (w *waiting) goAlone() { w.end <- outcome{alone: true} }

// shardLog is what a combiner needs of a Group.
type shardLog interface {
	Inspect(func(*fsm.State)) bool
	Propose(ctx context.Context, chunks [][]byte) ([]fsm.Result, error)
}

// join proposes the pushes of a branch, alone or within a larger sum, and returns what Propose does. They are added only
// when no other can join them, all in one pass.
func (c *combiner) join(ctx context.Context, to shardLog, id wire.PushID, pushes [][][]byte) ([]fsm.Result, error) {
	mine := &waiting{pushes: pushes, end: make(chan outcome, 1)}
	var other *waiting
	var wait bool
	to.Inspect(func(s *fsm.State) { other, wait = c.meet(s, id, mine) })
	if wait {
		if end := c.wait(ctx, id, mine); !end.alone {
			return end.results, end.err
		}
	}
	if other == nil {
		return c.propose(ctx, to, pushes)
	}
	end := outcome{alone: true}
	defer func() { other.end <- end }()
	whole := branchOf(id).parent()
	both := slices.Concat(other.pushes, pushes)
	if whole.first == int(id.Lane) {
		both = slices.Concat(pushes, other.pushes)
	}
	id.Lane, id.More = uint16(whole.first), uint16(whole.lanes-1)
	together, cancel := detached(ctx)
	defer cancel()
	results, err := c.join(together, to, id, both)
	if errors.Is(err, errNotAdded) || err == nil && refused(results) { // the state machine shall judge each by itself
		return c.propose(ctx, to, pushes)
	}
	end = outcome{results: results, err: err}
	return results, err
}

// errNotAdded says that pushes do not go together. Each then goes alone, so no caller of Push sees it.
var errNotAdded = errors.New("the pushes cannot be added up")

// propose proposes the sum of some pushes.
func (c *combiner) propose(ctx context.Context, to shardLog, pushes [][][]byte) ([]fsm.Result, error) {
	var sum [][]byte
	err := errNotAdded // unless there is a state
	to.Inspect(func(s *fsm.State) { sum, err = s.Sum(c.log.borrow, pushes) })
	switch {
	case err == nil:
		return to.Propose(ctx, sum)
	case len(pushes) == 1:
		return to.Propose(ctx, pushes[0])
	}
	return nil, errNotAdded
}

func refused(results []fsm.Result) bool {
	return slices.ContainsFunc(results, func(r fsm.Result) bool { return r.Err != nil })
}

// detached keeps the time limit of a call but does not end with it: a sum is that of other
// callers, too.
func detached(ctx context.Context) (context.Context, context.CancelFunc) {
	end, limited := ctx.Deadline()
	ctx = context.WithoutCancel(ctx)
	if !limited {
		return ctx, func() {}
	}
	return context.WithDeadline(ctx, end)
}

// meet returns the push beside this one if it is here, else whether to wait for it.
func (c *combiner) meet(s *fsm.State, id wire.PushID, mine *waiting) (other *waiting, wait bool) {
	awaited := s.Awaits(id)
	version, _ := s.Version()
	at := branchOf(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	open := c.open(version, id.Step)
	if _, again := open[at]; again || open == nil {
		return nil, false
	}
	other, came := open[at.beside()]
	switch {
	case other != nil:
		open[at], open[at.beside()] = nil, nil
		return other, false
	case came || !awaited:
		open[at] = nil
		open.part(at)
		return nil, false
	}
	open[at] = mine
	return nil, true
}

// alone notes a push that comes in several requests: nobody can be added to it.
func (c *combiner) alone(to shardLog, id wire.PushID) {
	to.Inspect(func(s *fsm.State) {
		version, _ := s.Version()
		c.mu.Lock()
		defer c.mu.Unlock()
		open, at := c.open(version, id.Step), branchOf(id)
		if open == nil {
			return
		}
		open[at] = nil
		if w := open[at.beside()]; w != nil {
			open[at.beside()] = nil
			w.goAlone()
		}
		open.part(at)
	})
}

// open returns the branches of a step, nil when it is not open. It forgets steps that were
// applied: who waits in one was not needed, as another worker had the lanes, too.
func (c *combiner) open(version, step uint64) branches {
	for s, b := range c.steps {
		if s <= version {
			b.release()
			delete(c.steps, s)
		}
	}
	if step <= version || step-version > 1+fsm.MaxPipelineDepth {
		return nil
	}
	if c.steps == nil {
		c.steps = map[uint64]branches{}
	}
	if c.steps[step] == nil {
		c.steps[step] = branches{}
	}
	return c.steps[step]
}

// wait returns what became of a push that waits.
func (c *combiner) wait(ctx context.Context, id wire.PushID, mine *waiting) outcome {
	limit := combineWait
	if id.Phase == wire.PhaseRelayed {
		limit = relayedWait
	}
	select {
	case end := <-mine.end:
		return end
	case <-time.After(limit):
	case <-ctx.Done():
	}
	c.mu.Lock()
	at, open := branchOf(id), c.steps[id.Step]
	still := open[at] == mine
	if still {
		open[at] = nil
		open.part(at)
	}
	c.mu.Unlock()
	if still {
		return outcome{alone: true}
	}
	return <-mine.end // somebody has it, and has a time limit
}

// release lets all pushes go: this replica does not lead any more, or the server holds as
// many pushes as it may.
func (c *combiner) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.steps {
		b.release()
	}
}

func (b branches) release() {
	for at, w := range b {
		if w != nil {
			b[at] = nil
			b.part(at)
			w.goAlone()
		}
	}
}

// part notes that the branches around this one do not come as a whole. Who waits for one
// of them need not any more.
func (b branches) part(at branch) {
	if b == nil {
		return
	}
	for at = at.parent(); at.lanes <= fsm.MaxLanes; at = at.parent() {
		if _, came := b[at]; came {
			return // from somebody who has all of it
		}
		b[at] = nil
		if w := b[at.beside()]; w != nil {
			b[at.beside()] = nil
			w.goAlone()
		}
	}
}
