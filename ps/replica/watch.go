package replica

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fathom-train/fathom/compute/parallel"
)

// watch starts the goroutines that look after a running node; they end when
// the group fails or closes.
func (g *Group) watch() {
	g.observer = raft.NewObserver(g.observed, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	g.raft.RegisterObserver(g.observer)
	g.watchers.Go(g.watchLeader)
	g.watchers.Go(g.watchDisk)
	g.watchers.Go(g.watchState)
	g.watchers.Go(g.watchPeers)
	g.watchers.Go(g.watchLeaving)
	g.watchers.Go(g.watchUnsaved)
	g.poke()
}

// poke wakes watchState.
func (g *Group) poke() { parallel.Wake(g.wake) }

// watchLeader drains raft's notifications, without which raft blocks.
func (g *Group) watchLeader() {
	defer g.raft.DeregisterObserver(g.observer)
	for {
		select {
		case leads := <-g.notify:
			g.lead(leads)
			g.cfg.OnChange()
		case <-g.observed:
			if _, id := g.raft.LeaderWithID(); id != "" && id != g.id {
				g.wasLed.Store(true)
			}
			g.cfg.OnChange()
		case <-g.life.Done():
			g.lead(false)
			return
		}
	}
}

func (g *Group) lead(leads bool) {
	if g.leads.Swap(leads) == leads {
		return
	}
	if !leads {
		g.cfg.Metrics.led(-1)
		return
	}
	g.cfg.Metrics.led(1)
	// Healthy groups have a first election, and those in which the leader hands over.
	replacesLeader := g.wasLed.Swap(true)
	asked := g.trans.inbound.invitation.Load()
	handedOver := asked != nil && asked.term == g.raft.CurrentTerm() && asked.from != g.cfg.self().ID()
	if replacesLeader && !handedOver {
		g.cfg.Metrics.LeaderChanges.Inc()
	}
}

// watchDisk finds a disk that does not answer. Raft's main loop waits for it
// while heartbeats go on, so the group would keep this leader for ever
// (hashicorp/raft #503): the process has to end.
func (g *Group) watchDisk() {
	ticker := time.Tick(g.cfg.DiskTimeout / 8)
	for {
		select {
		case <-ticker:
		case <-g.life.Done():
			return
		}
		age, kind := g.store.stalled()
		g.cfg.Metrics.DiskStall.Set(age.Seconds())
		if age < g.cfg.DiskTimeout {
			continue
		}
		err := fmt.Errorf("group %s: %s to log %s has not returned in %s: %w",
			g.cfg.Group, kind, g.store.dir, age.Round(time.Millisecond), ErrDiskStalled)
		g.cfg.OnFatal(err)
		return
	}
}

// The log may be snapshotShare times as large as a small state, and snapshotLeast at
// least: a model of some kilobytes needs no log of SnapshotBytes.
const snapshotShare, snapshotLeast = 16, 8 << 20

// snapshotAfter is how many bytes of commands are applied between two snapshots of so many
// bytes: never less than a snapshot has itself. (Snapshots of changes alone would hardly be
// smaller: between two of them nearly every block gets a changed row.)
func (g *Group) snapshotAfter(size int64) int64 {
	return max(size, min(g.cfg.SnapshotBytes, max(snapshotLeast, snapshotShare*size)))
}

// grown returns about how many bytes a snapshot would have now.
func (g *Group) grown() int64 {
	stats := g.state.Stats()
	n := stats.Dense.StateBytes
	for _, t := range stats.Tables {
		for _, c := range t.Columns {
			n += c.StateBytes
		}
	}
	return int64(n)
}

// watchState takes snapshots when enough was applied, and finds a node that
// restores snapshots without getting on (hashicorp/raft #697).
func (g *Group) watchState() {
	// After a failed snapshot (a full disk, mostly) the next one waits for
	// another quarter of the usual amount.
	extra := int64(0)
	for {
		select {
		case <-g.wake:
		case <-g.life.Done():
			return
		}
		if n := g.adapter.restores.Load(); n >= int64(g.cfg.RestoresMax) {
			g.fail(fmt.Errorf("group %s restored %d snapshots without applying an entry: %w", g.cfg.Group, n, ErrRestart))
			return
		}
		want := g.snapshotAfter(g.snaps.size.Load())
		if g.adapter.bytes.Load() < want+extra {
			continue
		}
		if want = g.snapshotAfter(g.grown()); g.adapter.bytes.Load() < want+extra {
			continue // the last snapshot was of a state that had just begun
		}
		switch err := g.snapshot(want); {
		case g.life.Err() != nil:
			return
		case err == nil:
			extra = 0
			if g.setBack() {
				return
			}
		case errors.Is(err, raft.ErrNothingNewToSnapshot), errors.Is(err, raft.ErrRaftShutdown):
		default:
			extra += want / 4
			g.cfg.Logger.Warn("snapshot not taken", "group", g.cfg.Group, "error", err)
		}
	}
}

// setBack finds that raft took the snapshot it has just finished for the newest although
// a newer one was installed in the same moment, which snapshots.late is too early to see.
func (g *Group) setBack() bool {
	at, err := strconv.ParseUint(g.raft.Stats()["last_snapshot_index"], 10, 64)
	last := g.snaps.last.Load()
	if err != nil || at >= last {
		return false
	}
	g.fail(fmt.Errorf("group %s went back to the snapshot of entry %d from that of entry %d: %w", g.cfg.Group, at, last, ErrRestart))
	return true
}
