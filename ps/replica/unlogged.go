package replica

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/wire"
)

// A sole replica whose workers can compute lost steps again (Config.Recomputes) applies their pushes without a log, and
// takes a snapshot every few seconds. A crash sets it back to that snapshot.
//
// Such a snapshot has more than the entries before it, so those must never be replayed or sent to a new member. It ends
// with a barrier, which no other code writes, and the log is cut there: by raft, or after a crash by dropStaleLog.
type unlogged struct {
	// turn is held while commands are applied or handed to raft, and while the mode changes.
	turn *semaphore.Weighted
	// saving is held during a snapshot.
	saving *semaphore.Weighted
	// on is the mode. unsaved says that commands were applied since the last snapshot began.
	on, unsaved atomic.Bool
}

// Between two snapshots lie saveBeats heartbeats, or saveRest times as long as the last one took. That bounds both the
// steps that a crash costs, and the share of the time that snapshots take.
const saveBeats, saveRest = 40, 10

// skipLog applies the commands if they need no log. Otherwise it returns nil, once the state is on disk. The caller has the turn.
func (g *Group) skipLog(cmds [][]byte) ([]fsm.Result, error) {
	bytes := 0
	for _, cmd := range cmds {
		bytes += len(cmd)
	}
	var results []fsm.Result
	err := g.withoutLog(bytes, func() { results = g.adapter.applyUnlogged(cmds) })
	return results, err
}

// ApplyStep is fsm.State.ApplyStep for a step that needs no log, and would have the given number of bytes there. If it returns
// false, the push must be proposed.
func (g *Group) ApplyStep(ctx context.Context, p *wire.Push, bytes int) (applied bool, err error) {
	if err := cmp.Or(g.Err(), g.refuseFollower()); err != nil {
		return false, err
	}
	if err := g.unlogged.turn.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer g.unlogged.turn.Release(1)
	err = g.withoutLog(bytes, func() { applied = g.adapter.applyStep(p, bytes) })
	return applied, err
}

// withoutLog calls apply if a push of the given number of bytes needs no log. Otherwise it returns once the state is on disk.
// The caller has the turn.
func (g *Group) withoutLog(bytes int, apply func()) error {
	u := &g.unlogged
	if !u.on.Load() && g.worthSkipping(bytes) {
		if err := g.barrier(); err != nil {
			return err
		}
		if err := g.setTrailing(0); err != nil {
			return err
		}
		u.on.Store(true)
	}
	if !u.on.Load() || g.spareSteps() == 0 {
		return g.resumeLog()
	}
	g.Inspect(func(*fsm.State) { apply() })
	u.unsaved.Store(true)
	return g.Err()
}

// spareSteps is how many more steps may go without a log. The last ones have it, so that nobody sees the version
// of Config.Recomputes before it is on disk.
func (g *Group) spareSteps() uint64 {
	before := g.cfg.Recomputes()
	if before == 0 || !g.sole() {
		return 0
	}
	g.peersMu.RLock()
	grows := len(g.plan) > 1
	g.peersMu.RUnlock()
	schema, configured := g.state.Schema()
	version, _ := g.state.Version()
	if grows || !configured {
		return 0
	}
	return before - min(before, version+1+uint64(schema.PipelineDepth)) // one push can complete all open steps
}

// sole reports whether the group has no other member, not even a learner.
func (g *Group) sole() bool { return len(g.raft.GetConfiguration().Configuration().Servers) == 1 }

// worthSkipping reports whether the log of the spare steps would cost more than the snapshot at their end.
// For a small file on top of a large model, it would not.
func (g *Group) worthSkipping(bytes int) bool {
	steps := g.spareSteps()
	return steps > 0 && float64(steps)*float64(bytes) > float64(g.grown()+min(g.cfg.SnapshotBytes, snapshotLeast)/8)
}

// resumeLog ends the mode with a snapshot. The caller has the turn.
func (g *Group) resumeLog() error {
	u := &g.unlogged
	if !u.on.Load() {
		return nil
	}
	g.hurrying.Add(1)
	defer g.hurrying.Add(-1)
	if err := g.save(); err != nil {
		return err
	}
	u.on.Store(false)
	return g.setTrailing(g.cfg.TrailingEntries)
}

// save returns when all that was applied before is on disk.
func (g *Group) save() error {
	u := &g.unlogged
	if err := u.saving.Acquire(g.life, 1); err != nil {
		return g.Err()
	}
	defer u.saving.Release(1)
	if !u.unsaved.Swap(false) {
		return nil
	}
	err := g.barrier() // it also gives the snapshot an index of its own
	if err == nil {
		err = g.raft.Snapshot().Error()
	}
	if err != nil {
		u.unsaved.Store(true)
		return fmt.Errorf("save the steps that have no log: %w", err)
	}
	return nil
}

func (g *Group) watchUnsaved() {
	for took := time.Duration(0); ; {
		if !ctxtime.Sleep(g.life, max(saveBeats*g.cfg.Heartbeat, saveRest*took)) {
			return
		}
		began := time.Now()
		if err := g.save(); err != nil && g.life.Err() == nil {
			g.cfg.Logger.Warn("snapshot not taken", "group", g.cfg.Group, "error", err)
		}
		took = time.Since(began)
	}
}

// keepLog makes a sole replica write its log until done is called, because a new member must get every entry.
func (g *Group) keepLog(ctx context.Context) (done func(), err error) {
	if !g.sole() {
		return func() {}, nil
	}
	if err := g.unlogged.turn.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	done = func() { g.unlogged.turn.Release(1) }
	if err := g.resumeLog(); err != nil {
		done()
		return nil, err
	}
	return done, nil
}

// barrier appends an entry, and returns when all before it are applied.
func (g *Group) barrier() error {
	f := g.raft.Barrier(enqueueTimeout)
	g.release(f)
	if err := f.Error(); err != nil {
		return err
	}
	g.adapter.awaitWork()
	return g.Err()
}

// isBarrier reports whether the log has a barrier at the index.
func (g *Group) isBarrier(index uint64) bool {
	var l raft.Log
	return g.store.GetLog(index, &l) == nil && l.Type == raft.LogBarrier
}

// setTrailing sets how many entries stay in the log behind a snapshot.
func (g *Group) setTrailing(entries uint64) error {
	c := g.raft.ReloadableConfig()
	c.TrailingLogs = entries
	return g.raft.ReloadConfig(c)
}
