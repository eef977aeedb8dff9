package replica

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// uncut is a log as a crash leaves it between a snapshot and its cut.
type uncut struct{ Disk }

func (uncut) DeleteRange(_, _ uint64) error { return nil }

// The entries before a snapshot of unlogged steps lack those steps, so they must never be used again.
func TestLogBeforeUnloggedStepsIsNotUsed(t *testing.T) {
	t.Parallel()
	const steps, rows = 40, 5
	for _, damage := range []bool{false, true} {
		c := newCluster(t, 1)
		c.tune = func(_ int, cfg *Config) {
			cfg.SnapshotBytes, cfg.Recomputes = 16<<10, func() uint64 { return steps }
			cfg.Wrap = func(d Disk) Disk { return uncut{d} }
		}
		c.tcp().push([][]byte{configureCommand()})
		c.train(1, steps, rows)
		if last := c.groups[0].raft.LastIndex(); last >= steps {
			t.Errorf("%d steps have %d entries", steps, last)
		}
		c.close(0)
		c.tune = nil
		if !damage {
			c.open(0)
			c.settled(steps, rows)
			if err := c.groups[0].store.GetLog(1, new(raft.Log)); err == nil {
				t.Error("a new member would get the log, and not the snapshot")
			}
			continue
		}
		states, _ := filepath.Glob(filepath.Join(c.dirs[0], snapshotsFolder, "*", "state.bin"))
		for _, path := range states {
			if err := os.Truncate(path, 9); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.tryOpen(0); !errors.Is(err, ErrDamaged) {
			t.Errorf("opened without its snapshot: %v", err)
		}
	}
}
