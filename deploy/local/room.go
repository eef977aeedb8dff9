package local

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/fathom-train/fathom/deploy/plan"
)

const (
	// etcdRoom and serverRoom are what one process writes at its start, before there is a
	// model: log files that are made at their full size.
	etcdRoom   = 48 << 20
	serverRoom = 8 << 20
)

// roomNeeded is what the processes write before they serve, less what they wrote in an
// earlier run.
func roomNeeded(p plan.Plan, has func(process string) bool) (n uint64) {
	for _, process := range p.Nodes() {
		switch {
		case !process.Data || has(process.Name):
		case process.Role == plan.Etcd:
			n += etcdRoom
		default:
			n += serverRoom
		}
	}
	return n
}

// awaitRoom returns when the disk of the working directory has room for the start: a
// store that begins on a full disk ends, with a message about its own files.
func (c *Cluster) awaitRoom(ctx context.Context) error {
	need := roomNeeded(c.plan, func(process string) bool { return !emptyDir(DataDir(c.options.WorkDir, process)) })
	look := time.Tick(c.options.roomEvery)
	for told := false; ; {
		free, known := c.options.free(c.options.WorkDir)
		if free >= need || !known {
			return nil
		}
		if !told {
			told = true
			c.options.Waits(fmt.Sprintf("the disk of %s has %d MiB left, and the cluster writes %d MiB before it begins: waits for room there",
				c.options.WorkDir, free>>20, need>>20))
		}
		select {
		case <-look:
		case <-ctx.Done():
			return fmt.Errorf("start cluster: %s has %d MiB left, %d MiB are needed: %w", c.options.WorkDir, free>>20, need>>20, context.Cause(ctx))
		}
	}
}

func emptyDir(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err != nil || len(entries) == 0
}
