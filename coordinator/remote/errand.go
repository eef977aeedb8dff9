// Package remote hands work on whole models to workers and servers: exports, the publishing gate, verifications, and the tasks of a
// serving budget's search (Team).
package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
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
	// An errand is late after errandPatience, and rowPatience for each row of the model or bytePatience for each byte to verify.
	errandPatience, rowPatience, bytePatience = 30 * time.Second, 20 * time.Microsecond, 100 * time.Nanosecond
	// explainPatience is the most that an explanation gets for reading the data.
	explainPatience = 5 * time.Minute
	// reportTime is how long nodes take to report to a new leader.
	reportTime = time.Second
	// explainTimeout ends an explanation, without which the model is published.
	explainTimeout = 30 * time.Minute
	// tick is how often time alone is looked at.
	tick = 100 * time.Millisecond
)

// Runner is a living node that can do errands.
type Runner struct {
	Name    string
	Worker  bool
	Avoided bool
	// Incarnation changes when the node restarts.
	Incarnation uint64
	// Done is the ID of the last errand that it has ended, and Error why that failed.
	Done, Error string
}

// Errands hands out errands: one at a time, or several that do not depend on each other. They are in memory only.
type Errands struct {
	// Runners lists the nodes, servers first.
	Runners func() []Runner
	// Ordered is called when a node has a new order. It may be nil.
	Ordered func()
	Log     *slog.Logger
	// Rows is the size of the smallest model that is worth an errand.
	Rows uint64
	// Term is that of the leadership, which began at Elected.
	Term    uint64
	Elected time.Time

	// orders has the errand of each node that has one, by its name.
	orders sync.Map
	// news is nil while nobody waits for a report.
	news atomic.Pointer[chan struct{}]
	// mu is held during an errand.
	mu    sync.Mutex
	count atomic.Uint64
	// ended guards what follows while several are under way.
	ended sync.Mutex
	last  string        // the node that has done the last one
	took  time.Duration // there
}

type errandsKey struct{}

// Offer returns a context for Delegate, whose released signature has no other way to find the errands.
func (e *Errands) Offer(ctx context.Context) context.Context {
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

// VerifyElsewhere is the Elsewhere of a checkpoint.Verifier. It uses the errands that a context offers.
func VerifyElsewhere(ctx context.Context, order *proto.Errand) bool {
	var patience time.Duration
	for _, f := range order.GetVerifyFiles() {
		patience += time.Duration(f.GetBytes()) * bytePatience
	}
	return elsewhere(ctx, order, patience, "the coordinator verifies files itself") == nil
}

// ExplainElsewhere has a node write the result of a published model of any size. It reads the model, and less data than the training did.
func ExplainElsewhere(ctx context.Context, order *proto.Errand) error {
	patience := min(time.Duration(order.GetJob().GetTrainSeconds())*time.Second, explainPatience)
	for _, t := range order.GetJob().GetTables() {
		patience += time.Duration(t.GetRows()) * rowPatience
	}
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	return elsewhere(ctx, order, patience, "no node has explained the model")
}

var errNoRunner = errors.New("no worker or server can do it")

// elsewhere runs an errand other than an export, and logs a warning if it fails.
func elsewhere(ctx context.Context, order *proto.Errand, patience time.Duration, warning string) error {
	e, _ := ctx.Value(errandsKey{}).(*Errands)
	if e == nil {
		return errNoRunner
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	defer func(took time.Duration) { e.took = took }(e.took) // which is about exports
	err := e.run(ctx, order, errandPatience+patience)
	if err != nil && ctx.Err() == nil {
		e.Log.Warn(warning, "location", cmp.Or(order.GetVerifyLocation(), order.GetModels()), "error", err)
	}
	return err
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
	patience := max(errandPatience+time.Duration(m.Rows())*rowPatience, 4*e.took)
	if worthDividing(m) {
		e.sort(ctx, order, m, patience)
		defer e.forgetSorted(ctx, order)
	}
	return e.run(ctx, order, patience)
}

// runner gives an errand to an idle node: one that has not failed at it while such a node lives, rather the favorite, and rather a worker, whose
// memory holds no shards. It has no name if there is none. With queue, it waits for as long as nodes are busy with other errands.
func (e *Errands) runner(ctx context.Context, order *proto.Errand, favorite string, failed []Runner, queue bool) (found Runner) {
	hasFailed := func(n Runner) bool {
		return slices.ContainsFunc(failed, func(f Runner) bool { return f.Name == n.Name })
	}
	rank := func(n Runner) int {
		switch {
		case n.Avoided, hasFailed(n):
			return 3
		case n.Name == favorite:
			return 0
		case n.Worker && !slices.ContainsFunc(failed, func(f Runner) bool { return f.Worker }):
			return 1
		}
		return 2
	}
	own := protobuf.CloneOf(order)
	own.Id = fmt.Sprintf("%x-%d", e.Term, e.count.Add(1))
	if f := bucket.FenceOf(ctx); f != nil {
		own.Fence = &proto.Fence{Read: f.Read, Write: f.Write}
	}
	begin := time.Now()
	e.await(ctx, func() bool {
		if time.Since(e.Elected) <= reportTime {
			return false
		}
		all := e.fit(order)
		// A sick node is always idle, and would use up all tries while the others are busy.
		if others := slices.DeleteFunc(slices.Clone(all), hasFailed); len(others) > 0 {
			all = others
		}
		slices.SortStableFunc(all, func(a, b Runner) int { return rank(a) - rank(b) })
		for _, n := range all {
			if _, busy := e.orders.LoadOrStore(n.Name, own); !busy {
				found = n
				return true
			}
		}
		if queue && len(all) > 0 {
			begin = time.Now()
		}
		return time.Since(begin) > runnerWait
	})
	return found
}

// fit lists the nodes that can do an errand.
func (e *Errands) fit(order *proto.Errand) []Runner {
	return slices.DeleteFunc(e.Runners(), func(n Runner) bool { return len(order.GetCandidate()) > 0 && !n.Worker })
}

// runAll is run for errands of one kind, on as many nodes as there are. It calls done after each, and ends at the first that fails.
func (e *Errands) runAll(ctx context.Context, orders []*proto.Errand, patience time.Duration, done func()) error {
	all, ctx := errgroup.WithContext(ctx)
	for i, order := range orders {
		if i == 0 {
			all.SetLimit(max(1, len(e.fit(order))))
		}
		all.Go(func() error {
			err := e.run(ctx, order, patience)
			if err == nil {
				done()
			}
			return err
		})
	}
	return all.Wait()
}

// run is runOn with the node that has done the last errand as the favorite, because it has the current model open.
func (e *Errands) run(ctx context.Context, order *proto.Errand, patience time.Duration) error {
	e.ended.Lock()
	last := e.last
	e.ended.Unlock()
	node, took, err := e.runOn(ctx, order, last, patience)
	if err == nil {
		e.ended.Lock()
		e.last, e.took = node, took
		e.ended.Unlock()
	}
	return err
}

// runOn orders a node to do an errand, and another one whenever it fails or is late. It returns the one that has done it.
func (e *Errands) runOn(ctx context.Context, order *proto.Errand, favorite string, patience time.Duration) (node string, took time.Duration, err error) {
	var asked []Runner
	working := map[Runner]time.Time{} // since when
	defer func() {
		for n := range working {
			e.orders.Delete(n.Name)
		}
	}()
	for ; len(asked) < errandTries && ctx.Err() == nil; patience *= 2 {
		n := e.runner(ctx, order, favorite, asked, len(working) == 0)
		if n.Name == "" && len(working) == 0 {
			break
		}
		if asked = append(asked, n); n.Name != "" {
			working[n] = time.Now()
			if e.Ordered != nil {
				e.Ordered()
			}
		}
		late := time.Now().Add(patience)
		e.await(ctx, func() bool {
			for n, since := range working {
				ended, failure := e.outcome(n)
				if failure != nil {
					err = fmt.Errorf("%s: %w", n.Name, failure)
					delete(working, n)
					e.orders.Delete(n.Name)
				} else if ended {
					node, took = n.Name, time.Since(since)
				}
			}
			return node != "" || len(working) == 0 || time.Now().After(late)
		})
		if node != "" {
			return node, took, nil
		}
		if len(working) > 0 && ctx.Err() == nil {
			err = errors.New("the nodes that were asked are late")
			e.Log.Warn("an errand is late and goes to another node as well", "checkpoint", order.GetCheckpoint(), "after", patience)
		}
	}
	return "", 0, cmp.Or(ctx.Err(), err, errNoRunner)
}

// outcome says what has become of a node's errand.
func (e *Errands) outcome(n Runner) (ended bool, failure error) {
	all := e.Runners()
	switch at := slices.IndexFunc(all, func(r Runner) bool { return r.Name == n.Name && r.Incarnation == n.Incarnation }); {
	case at < 0:
		return true, errors.New("it was lost meanwhile")
	case all[at].Done != e.Of(n.Name).GetId():
		return false, nil
	case all[at].Error != "":
		return true, errors.New(all[at].Error)
	}
	return true, nil
}

// Reported says that a node has ended an errand. The search of a budget has dozens in a row, and would else wait after each.
func (e *Errands) Reported() {
	if news := e.news.Swap(nil); news != nil {
		close(*news)
	}
}

// nextReport returns a channel that the next call of Reported closes.
func (e *Errands) nextReport() <-chan struct{} {
	for {
		if news := e.news.Load(); news != nil {
			return *news
		}
		e.news.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// await returns when a condition holds, or when ctx ends. It also looks regularly, because nodes come and go, and time passes.
func (e *Errands) await(ctx context.Context, holds func() bool) {
	for news := e.nextReport(); !holds(); news = e.nextReport() {
		select {
		case <-ctx.Done():
			return
		case <-news:
		case <-time.After(tick / 4):
		}
	}
}
