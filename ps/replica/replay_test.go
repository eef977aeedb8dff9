package replica

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// watchedDisk shows which entries are read.
type watchedDisk struct {
	Disk
	onRead func(index uint64)
}

func (d watchedDisk) GetLog(index uint64, l *raft.Log) error {
	d.onRead(index)
	return d.Disk.GetLog(index, l)
}

func TestSoleMemberDoesNotReadItsWholeLogAheadOfTheReplay(t *testing.T) {
	t.Parallel()
	const steps, rows = 4 * replayAhead, 2
	c, disk := newCluster(t, 1), Disk(memDisk{raft.NewInmemStore()})
	c.openLog = func(int, string) Disk { return disk }
	c.memory()
	c.push([][]byte{configureCommand()})
	c.train(1, steps, rows)
	c.close(0)

	// The state machine stops at its first entry, and the reader is not ahead before that.
	var read atomic.Uint64
	applying, goOn := make(chan struct{}), make(chan struct{})
	hold, release := sync.OnceFunc(func() { close(applying); <-goOn }), sync.OnceFunc(func() { close(goOn) })
	defer release()
	c.tune = func(_ int, cfg *Config) { cfg.OnApply = func(uint64, uint64, []byte) { hold() } }
	g := newGroup(c.config(0).withDefaults())
	err := g.start(watchedDisk{disk, func(index uint64) {
		if !g.store.serving.Load() {
			return
		}
		if read.Store(index); index == replayAhead {
			<-applying
		}
	}}, newTransport(unpiped{c.inmem[0]}))
	if err != nil {
		t.Fatal(err)
	}
	c.groups[0] = g
	limit := func() uint64 { return g.trans.committed.Load() + replayAhead }
	<-applying
	eventually(t, "entries are read ahead", func() bool { return read.Load() >= limit() })
	if n := read.Load(); n > limit() {
		t.Errorf("entry %d was read, want none beyond %d", n, limit())
	}
	release()
	c.settled(steps, rows)
}
