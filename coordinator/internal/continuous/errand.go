package continuous

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Exporting a large model and scoring it for the publishing gate take memory, scratch space and traffic that grow with
// the model, so the coordinator has them done on another node, as errands. An errand only adds files to the store.
// The coordinator then takes the same steps as without it, finds the files there, and alone moves the pointer. So
// an errand needs no fencing, and one that no node can do is merely done by the coordinator.

const (
	// errandTries is how often nodes are asked.
	errandTries = 3
	// runnerWait is how long an errand waits while no node can take it: they may be restarting, or looking for this leader.
	runnerWait = 10 * time.Second
	// reportTime is how long nodes take to report to a new leader.
	reportTime = time.Second
)

// Runner is a living node that can do errands.
type Runner struct {
	Name   string
	Worker bool
	// Incarnation changes when the node restarts.
	Incarnation uint64
	// Done is the ID of the last errand that it has ended, and Error why that failed.
	Done, Error string
}

// Errands hands out errands, one at a time. They are in memory only.
type Errands struct {
	// Runners lists the nodes, servers first.
	Runners func() []Runner
	Log     *slog.Logger
	// Rows is the size of the smallest model that is worth an errand.
	Rows uint64
	// Term is that of the leadership, which began at Elected.
	Term    uint64
	Elected time.Time

	// orders has the errand of each node that has one, by its name.
	orders sync.Map
	// mu is held during an errand.
	mu    sync.Mutex
	count uint64
	last  string // the node that has done the last one
}

type errandsKey struct{}

// offer returns a context for Delegate, whose released signature has no other way to find the errands.
func (e *Errands) offer(ctx context.Context) context.Context {
	return context.WithValue(ctx, errandsKey{}, e)
}

// Delegate has an errand done by those that a context offers.
func Delegate(ctx context.Context, order *proto.Errand) {
	if e, _ := ctx.Value(errandsKey{}).(*Errands); e != nil {
		if err := e.delegate(ctx, order); err != nil && ctx.Err() == nil {
			e.Log.Warn("the coordinator works on the model itself, which takes its memory and scratch space", "checkpoint", order.GetCheckpoint(), "error", err)
		}
	}
}

// Of is what a node is ordered to do, or nil.
func (e *Errands) Of(node string) *proto.Errand {
	found, _ := e.orders.Load(node)
	order, _ := found.(*proto.Errand)
	return order
}

func (e *Errands) delegate(ctx context.Context, order *proto.Errand) error {
	var m *checkpoint.Manifest
	err := stored.With(ctx, order.GetCheckpoint(), func(b checkpoint.Bucket) (err error) {
		m, err = checkpoint.ReadManifest(ctx, b, "")
		return err
	})
	if err != nil || m.Rows() < e.Rows {
		return nil // the caller meets the error, too
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	var failed []Runner
	for range errandTries {
		n := e.runner(ctx, failed)
		if n.Name == "" {
			return cmp.Or(err, errors.New("no worker or server can do it"))
		}
		if err = e.run(ctx, n, order); err == nil {
			return nil
		}
		failed, err = append(failed, n), fmt.Errorf("%s: %w", n.Name, err)
	}
	return err
}

// runner picks a node: rather one that has not failed at this errand, rather the last one, which has the current model
// open, and rather a worker, whose memory holds no shards. It has no name if there is none.
func (e *Errands) runner(ctx context.Context, failed []Runner) (found Runner) {
	rank := func(n Runner) int {
		switch {
		case slices.ContainsFunc(failed, func(f Runner) bool { return f.Name == n.Name }):
			return 3
		case n.Name == e.last:
			return 0
		case n.Worker && !slices.ContainsFunc(failed, func(f Runner) bool { return f.Worker }):
			return 1
		}
		return 2
	}
	begin := time.Now()
	await(ctx, func() bool {
		if all := e.Runners(); len(all) > 0 {
			found = slices.MinFunc(all, func(a, b Runner) int { return rank(a) - rank(b) })
		}
		return found.Name != "" && time.Since(e.Elected) > reportTime || time.Since(begin) > runnerWait
	})
	return found
}

// run orders a node to do an errand, and waits for its end.
func (e *Errands) run(ctx context.Context, n Runner, order *proto.Errand) (err error) {
	e.count++
	id := fmt.Sprintf("%x-%d", e.Term, e.count)
	e.orders.Store(n.Name, &proto.Errand{Id: id, Checkpoint: order.GetCheckpoint(), Models: order.GetModels(), Name: order.GetName(), Job: order.GetJob(), Once: order.GetOnce()})
	defer e.orders.Delete(n.Name)
	await(ctx, func() bool {
		all := e.Runners()
		switch at := slices.IndexFunc(all, func(r Runner) bool { return r.Name == n.Name && r.Incarnation == n.Incarnation }); {
		case at < 0:
			err = errors.New("it was lost meanwhile")
		case all[at].Done != id:
			return false
		case all[at].Error != "":
			err = errors.New(all[at].Error)
		default:
			e.last = n.Name
		}
		return true
	})
	return cmp.Or(ctx.Err(), err)
}

// await returns when a condition holds, or when ctx ends.
func await(ctx context.Context, holds func() bool) {
	for !holds() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(tick / 4):
		}
	}
}
