package trainer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/network"
)

// admittedMax bounds the keys that a worker asks for, which take up to 36 bytes each.
const admittedMax = 1 << 22

// askAdmitted reads the keys with a row (network.Admitted), if a version is the first to decide them.
// That needs shards which stand still, as
// they do between two orders. If they move on, a later order asks again.
func (t *Trainer) askAdmitted(ctx context.Context, version uint64) error {
	cache := t.runCache()
	if cache == nil || !t.hasCounted(version) || cache.admitted.Load() != nil {
		return nil
	}
	known := network.NewAdmitted(t.net.Plan)
	// A small update of a large model would spend more on the keys than it saves.
	room := min(admittedMax, t.train.Rows()*int64(len(t.net.Plan.Fields))/2)
	for table := range t.net.Plan.Tables {
		if !t.net.Settles(table) {
			continue
		}
		keys, err := t.readKeys(ctx, version, table, room, known)
		if errors.Is(err, client.ErrVersionGone) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("ask which values have got a row: %w", err)
		}
		room -= keys
	}
	cache.admitted.Store(known)
	return nil
}

// readKeys gives known the keys of a table unless they are more than most, and returns how many it has read.
func (t *Trainer) readKeys(ctx context.Context, version uint64, table int, most int64, known *network.Admitted) (int64, error) {
	c := t.cfg.Client
	var rows atomic.Int64
	err := eachShard(c, func(i int) error {
		n, err := c.Rows(ctx, i, version, uint16(table))
		rows.Add(n)
		return err
	})
	if err != nil || rows.Load() > most {
		return 0, err
	}
	keys := slices.Clone(t.net.Plan.Tables[table].Common)
	var mu sync.Mutex
	err = eachShard(c, func(i int) error {
		return c.Scan(ctx, i, version, uint16(table), func(some []shard.Key, _ []float32) error {
			mu.Lock()
			defer mu.Unlock()
			keys = append(keys, some...)
			return nil
		})
	})
	known.Set(table, keys)
	return rows.Load(), err
}

// eachShard calls f for all shards side by side.
func eachShard(c *client.Client, f func(i int) error) error {
	var g errgroup.Group
	for i := range c.Shards() {
		g.Go(func() error { return f(i) })
	}
	return g.Wait()
}

// admittedAt returns the keys with a row at a version, or nil if they are not known.
func (t *Trainer) admittedAt(version uint64) *network.Admitted {
	if cache := t.runCache(); cache != nil && t.hasCounted(version) {
		return cache.admitted.Load()
	}
	return nil
}

// hasCounted reports whether a version includes the whole first epoch.
func (t *Trainer) hasCounted(version uint64) bool {
	if version <= t.cfg.Start {
		return false
	}
	epoch, _, _, _ := t.steps.Lane(int64(version+1-t.cfg.Start), 0) // of the first step that it lacks
	return epoch > 1
}
