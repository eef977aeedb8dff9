package coordinator

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
)

const (
	// tick is how often time alone is looked at: nodes that fell silent,
	// progress, scores to wait for.
	tick = 100 * time.Millisecond
	// storeTimeout bounds one write; a store that takes longer is unreachable.
	storeTimeout = 5 * time.Second
	// settleTime is how long a new leader lets workers go on with the orders of
	// the one before, so that all of them are back before lanes are shared out.
	settleTime = time.Second
	// revisionBits is the part of an order's revision that counts within a
	// leader's term; the term is above it, so that revisions grow for ever.
	revisionBits = 28
)

// leader is the state of a coordinator while it leads. Two rules keep it
// simple: everything in memory is guarded by mu, and every phase change is
// decided, written to the store and only then installed, one at a time
// (commit). When a write fails in any way the leader steps down: the next one
// reads what was really stored.
type leader struct {
	keys    keys
	rights  store.Leadership
	self    store.Candidate
	log     *slog.Logger
	metrics *metrics
	elected time.Time
	zones   *atomic.Pointer[map[string]string] // see Service.SetZones
	cfg     Config
	// outage is the wait for storage outside of a job.
	outage outage
	// unfinished is the job that the coordinator was started with, if an outage had ended it before this leader began.
	unfinished *entry
	wake       chan struct{} // capacity 1: something was reported
	done       chan struct{} // closed when the leadership ended
	failed     chan error    // capacity 1: a write failed

	// These have locks of their own.
	follower    *follower.Manager
	publication follower.Publication
	dispatcher  remote.Dispatcher

	// writing serialises commits; it is taken before mu.
	writing sync.Mutex
	// indexes has a lock of its own.
	indexes indexes
	// side are the goroutines that talk to the store of checkpoints, or sort scores.
	side sync.WaitGroup

	// mu guards everything below and all nodes, entries and runs.
	mu       sync.Mutex
	moved    chan struct{} // closed, and made anew, when a job enters a phase
	nodes    map[string]*node
	attempts uint64          // at checkpoints, for their names
	entries  []*entry        // ascending numbers
	run      *run            // the active job, or the one whose groups are still hosted
	held     *run            // the job before run, while the servers still have the only copy of its model
	frontier *frontierSearch // nil unless the active job has got that far
	revision uint64          // of the newest order
	encoded  []byte          // room for one
	draining map[string]bool
	tidying  bool      // see tendKept
	observed time.Time // see observeTrouble
	// refusal is why what the coordinator was started with has not begun; nil: nothing is in its way.
	refusal error
	// outdated is the job that is kept although its file has changed; nil: none.
	outdated *entry
	// identity is that of the store.
	identity string
}

// write is a decided change: what is stored, and what is done in memory once
// it is. apply runs under mu.
type write struct {
	of    *entry // the job it is about; nil: none
	ops   []store.Op
	apply func()
}

// newLeader reads the stored state.
func newLeader(ctx context.Context, s *Service, rights store.Leadership) (*leader, error) {
	l := &leader{
		keys: s.keys, cfg: s.cfg, rights: rights, self: s.self, log: s.log, metrics: s.metrics, elected: time.Now(), zones: &s.zones,
		wake: make(chan struct{}, 1), done: make(chan struct{}), failed: make(chan error, 1), moved: make(chan struct{}),
		nodes: make(map[string]*node), draining: make(map[string]bool), revision: uint64(rights.Term()) << revisionBits,
	}
	if err := l.identify(ctx, s.store); err != nil {
		return nil, err
	}
	drained, err := s.store.Range(ctx, l.keys.drained(""))
	if err != nil {
		return nil, fmt.Errorf("load drained servers: %w", err)
	}
	for _, d := range drained {
		l.draining[strings.TrimPrefix(d.Key, l.keys.drained(""))] = true
	}
	stored, err := s.store.Range(ctx, l.keys.jobs())
	if err != nil {
		return nil, fmt.Errorf("load jobs: %w", err)
	}
	if l.entries, err = l.keys.decodeEntries(stored); err != nil {
		return nil, fmt.Errorf("load jobs: %w", err)
	}
	for _, e := range l.entries {
		if e.aside != nil {
			l.log.Error("a job is set aside: this coordinator cannot read it", "job", e.name, "error", e.aside)
		}
	}
	l.chooseRun()
	return l, host{l}.load(ctx, s)
}

// identify reads the identity of the store, which the first leader of all makes.
// It tells a store that was lost, or is another one, from the one that a server's
// data belong to.
func (l *leader) identify(ctx context.Context, s store.Store) error {
	e, err := s.Get(ctx, l.keys.identity())
	if err == nil {
		l.identity = string(e.Value)
		return nil
	}
	if !errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("load the store's identity: %w", err)
	}
	l.identity = rand.Text()
	if err := l.rights.Write(ctx, store.Put(l.keys.identity(), []byte(l.identity))); err != nil {
		return fmt.Errorf("store the store's identity: %w", err)
	}
	return nil
}

// lead acts until the leadership ends and says why.
func (l *leader) lead(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		close(l.done)
		cancel()
		l.side.Wait()
	}()
	if l.cfg.Storage != nil {
		l.side.Go(func() { l.follower.Run(ctx) })
	}
	if l.publication.Models != "" {
		l.side.Go(func() { l.publication.Run(ctx) })
	}
	look := time.Tick(tick)
	for {
		if err := l.reconcile(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-l.rights.Done():
			return store.ErrFenced
		case err := <-l.failed:
			return err
		case <-l.wake:
		case <-look:
		}
	}
}

// reconcile makes all phase changes that are due, then tells the nodes.
func (l *leader) reconcile(ctx context.Context) error {
	for {
		var w *write
		err := l.commit(ctx, func(now time.Time) (*write, error) {
			w = l.decide(now)
			return w, nil
		})
		switch {
		case errors.Is(err, store.ErrTooLarge) && w.of != nil:
			l.tooLarge(w.of, err)
			continue
		case err != nil:
			return err
		}
		if w == nil {
			break
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.shareOut(now)
	if r := l.active(); r != nil {
		l.mergeEvaluation(r)
		r.checkpoints.tend(r.confined(ctx), now)
	} else if r := l.run; r != nil && r.checkpoints.late && r.checkpoints.attempt != nil {
		r.checkpoints.tendAttempt(r.confined(ctx), r.checkpoints.attempt, now)
	}
	l.tendFrontier(ctx)
	l.tendJudging(ctx)
	l.tendPublications(ctx)
	l.tendKept(ctx, now)
	l.refreshOrders(now)
	l.tendOutage(now)
	l.observe(now)
	return nil
}

// commit decides a change, stores it and installs it. decide may refuse with
// an error, which commit returns; a write that failed ends the leadership, unless it
// was only too large.
func (l *leader) commit(ctx context.Context, decide func(now time.Time) (*write, error)) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	w, err := decide(time.Now())
	l.mu.Unlock()
	if w == nil || err != nil {
		return err
	}
	// The caller of a request may leave; the write must be known to have
	// happened or not all the same.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	begin := time.Now()
	err = l.rights.Write(ctx, w.ops...)
	l.metrics.writeSeconds.Observe(time.Since(begin).Seconds())
	if errors.Is(err, store.ErrTooLarge) {
		return err
	}
	if err != nil {
		err = &storeError{err}
		select {
		case l.failed <- err:
		default:
		}
		return err
	}
	l.mu.Lock()
	w.apply()
	l.mu.Unlock()
	l.poke()
	return nil
}

// storeError is a write that failed or may have failed.
type storeError struct{ err error }

func (e *storeError) Error() string        { return "write job state: " + e.err.Error() }
func (e *storeError) Unwrap() error        { return e.err }
func (e *storeError) Is(target error) bool { return target == follower.ErrDeposed }

// poke makes the leader look at its state now.
func (l *leader) poke() { parallel.Wake(l.wake) }

// live lists the living nodes of a role by name. The caller holds mu, as for
// everything below.
func (l *leader) live(role string, now time.Time) []*node {
	var nodes []*node
	for _, n := range l.nodes {
		if n.role == role && n.alive(now) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *node) int { return strings.Compare(a.name, b.name) })
	return nodes
}

// expire notes which nodes came and went, and forgets those long gone.
func (l *leader) expire(now time.Time) {
	for name, n := range l.nodes {
		dead := !n.alive(now)
		if dead && !n.dead {
			n.deadSince = now
			l.log.Warn("node is gone", "node", name, "role", n.role)
		}
		if !dead && n.dead {
			l.log.Info("node is back", "node", name, "role", n.role)
		}
		n.dead = dead
		if dead && n.stream == nil && now.Sub(n.deadSince) > nodeForget {
			delete(l.nodes, name)
		}
	}
}

// find returns the newest job of that name, or the newest of all.
func (l *leader) find(name string) *entry {
	for _, e := range slices.Backward(l.entries) {
		if name == "" || e.name == name {
			return e
		}
	}
	return nil
}

// active returns the run of the job under way, or nil.
func (l *leader) active() *run {
	if l.run == nil || l.run.ended() {
		return nil
	}
	return l.run
}

// setPosition is the write that moves a job on. change works on a copy.
func (l *leader) setPosition(e *entry, now time.Time, change func(p *position)) *write {
	p := e.position.clone()
	if r := l.active(); r != nil && r.entry == e {
		p.status.CheckpointError = r.checkpoints.failure // the result says so, too
	}
	change(p)
	before, after := e.phase(), p.status.GetPhase()
	moved := before != after || e.position.Split != p.Split || e.position.status.GetEpoch() != p.status.GetEpoch()
	if moved {
		if before == proto.Phase_PHASE_TRAINING && !p.startsOver() {
			p.status.TrainSeconds += seconds(now.Sub(time.Unix(0, p.EnteredNano)))
		}
		p.EnteredNano = now.UnixNano()
	}
	ops, stored, err := l.positionOps(e, p)
	if err != nil {
		panic(fmt.Sprintf("coordinator: BUG: %v", err))
	}
	return &write{of: e, ops: ops, apply: func() {
		e.position = p
		stored()
		if !moved {
			return
		}
		close(l.moved)
		l.moved = make(chan struct{})
		l.metrics.phaseChanges.WithLabelValues(phaseName(after)).Inc()
		attrs := []any{"job", e.name, "phase", phaseName(after), "epoch", p.status.GetEpoch()}
		if p.Split != "" {
			attrs = append(attrs, "split", p.Split)
		}
		if p.status.GetError() != "" {
			attrs = append(attrs, "error", p.status.GetError())
		}
		l.log.Info("job enters phase", attrs...)
	}}
}

func phaseName(p proto.Phase) string {
	return strings.ToLower(strings.TrimPrefix(p.String(), "PHASE_"))
}

func seconds(d time.Duration) float64 { return max(0, d.Seconds()) }

// and is one write of two.
func (w *write) and(more *write) *write {
	if more == nil {
		return w
	}
	return &write{of: w.of, ops: append(w.ops[:len(w.ops):len(w.ops)], more.ops...), apply: func() { w.apply(); more.apply() }}
}

// then is the write with more to do in memory once it is applied.
func (w *write) then(apply func()) *write { return w.and(&write{apply: apply}) }
