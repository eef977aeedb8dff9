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

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Exporting a large model and scoring it for the publishing gate take memory, scratch space and traffic that grow with the
// model, so the coordinator sends that work to another node as a remote task. A task only adds files to the store. The coordinator
// then takes the same steps as without it, finds the files there, and alone moves the store's pointer. So a task needs no
// fencing token, and the coordinator itself does a task that no node can do.

const (
	// taskTries is how many nodes are asked to do one task.
	taskTries = 3
	// runnerWait is how long a task waits while no node can take it: they may be restarting, or looking for this leader.
	runnerWait = 10 * time.Second
	// A task is late after baseTimeout, plus rowTimeout for each row of the model or byteTimeout for each byte to verify.
	baseTimeout, rowTimeout, byteTimeout = 30 * time.Second, 20 * time.Microsecond, 100 * time.Nanosecond
	// readingTimeout is the most that an explanation or a verdict gets on top of that, for reading the data.
	readingTimeout = 5 * time.Minute
	// reportTime is how long nodes take to report to a new leader.
	reportTime = time.Second
	// dataTimeout ends such a task. The job then goes on without it.
	dataTimeout = 30 * time.Minute
	// tick is the period of the checks for late tasks and lost nodes.
	tick = 100 * time.Millisecond
)

// Runner is a living node that can do remote tasks.
type Runner struct {
	Name    string
	Worker  bool
	Avoided bool
	// Incarnation changes when the node restarts.
	Incarnation uint64
	// Done is the ID of the last remote task that it has ended, and Error why that failed.
	Done, Error string
}

// Dispatcher sends remote tasks to nodes for one leadership: one task at a time, or several that do not depend on each other.
// It stores nothing. A nil Dispatcher has no nodes.
type Dispatcher struct {
	// Runners lists the nodes, servers first.
	Runners func() []Runner
	// Ordered is called when a node has a new order. It may be nil.
	Ordered func()
	Log     *slog.Logger
	// Rows is the number of embedding rows from which a model is worth a remote task.
	Rows uint64
	// Term identifies the leadership, which began at Elected.
	Term    uint64
	Elected time.Time

	// orders maps the name of a busy node to its task.
	orders sync.Map
	// news is nil while nobody waits for a report.
	news atomic.Pointer[chan struct{}]
	// mu is held during a remote task.
	mu    sync.Mutex
	count atomic.Uint64
	// ended guards last and took while several tasks are under way.
	ended sync.Mutex
	last  string        // the node that has done the last task
	took  time.Duration // how long that task took
}

// Delegate has a node do a task on a checkpoint, if the model is large. The caller then does whatever is left of the task, so a
// failure is only logged.
func (d *Dispatcher) Delegate(ctx context.Context, order *proto.RemoteTask) {
	if d == nil {
		return
	}
	if err := d.delegate(ctx, order); err != nil && ctx.Err() == nil {
		d.Log.Warn("the coordinator works on the model itself, which takes its memory and scratch space", "checkpoint", order.GetCheckpoint(), "error", err)
	}
}

// Verify reports whether a node has found the files of a task intact. It is the Elsewhere of a checkpoint.Verifier.
func (d *Dispatcher) Verify(ctx context.Context, order *proto.RemoteTask) bool {
	var timeout time.Duration
	for _, f := range order.GetVerifyFiles() {
		timeout += time.Duration(f.GetBytes()) * byteTimeout
	}
	return d.elsewhere(ctx, order, timeout, "the coordinator verifies files itself") == nil
}

// Explain has a node write the result of a published model of any size.
func (d *Dispatcher) Explain(ctx context.Context, order *proto.RemoteTask) error {
	return d.withData(ctx, order, "no node has explained the model")
}

// Judge has a node run the publishing gate on a model of any size. The caller then does whatever is left, so a failure is only logged.
func (d *Dispatcher) Judge(ctx context.Context, order *proto.RemoteTask) {
	_ = d.withData(ctx, order, "no node has judged the model, so the coordinator does")
}

// withData runs a task that reads a job's model, and less data than the training did.
func (d *Dispatcher) withData(ctx context.Context, order *proto.RemoteTask, warning string) error {
	timeout := min(time.Duration(order.GetJob().GetTrainSeconds())*time.Second, readingTimeout)
	for _, t := range order.GetJob().GetTables() {
		timeout += time.Duration(t.GetRows()) * rowTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, dataTimeout)
	defer cancel()
	return d.elsewhere(ctx, order, timeout, warning)
}

var errNoRunner = errors.New("no worker or server can do it")

// elsewhere runs a remote task other than an export, and logs a warning if it fails.
func (d *Dispatcher) elsewhere(ctx context.Context, order *proto.RemoteTask, timeout time.Duration, warning string) error {
	if d == nil {
		return errNoRunner
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	defer func(took time.Duration) { d.took = took }(d.took) // which is about exports
	err := d.run(ctx, order, baseTimeout+timeout)
	if err != nil && ctx.Err() == nil {
		d.Log.Warn(warning, "location", cmp.Or(order.GetVerifyLocation(), order.GetModels(), order.GetCheckpoint()), "error", err)
	}
	return err
}

// Of returns the task of a node, or nil.
func (d *Dispatcher) Of(node string) *proto.RemoteTask {
	found, _ := d.orders.Load(node)
	order, _ := found.(*proto.RemoteTask)
	return order
}

func (d *Dispatcher) delegate(ctx context.Context, order *proto.RemoteTask) error {
	_, m, err := checkpoint.OpenManifest(ctx, order.GetCheckpoint())
	if err != nil || m.Rows() < d.Rows {
		return nil // the caller meets the error, too
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	timeout := max(baseTimeout+time.Duration(m.Rows())*rowTimeout, 4*d.took)
	if worthDividing(m) {
		d.sort(ctx, order, m, timeout)
		defer d.forgetSorted(ctx, order)
	}
	return d.run(ctx, order, timeout)
}

// runner assigns a task to an idle node. It prefers nodes that have not failed at the task, then the favorite, and then workers,
// whose memory holds no shards. The result has no name if no node is found. With queue, it waits while nodes are busy with other tasks.
func (d *Dispatcher) runner(ctx context.Context, order *proto.RemoteTask, favorite string, failed []Runner, queue bool) (found Runner) {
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
	own.Id = fmt.Sprintf("%x-%d", d.Term, d.count.Add(1))
	if f := bucket.AllowlistOf(ctx); f != nil {
		own.Fence = &proto.Fence{Read: f.Read, Write: f.Write}
	}
	begin := time.Now()
	d.await(ctx, func() bool {
		if time.Since(d.Elected) <= reportTime {
			return false
		}
		all := d.fit(order)
		// A sick node is always idle, and would use up all tries while the others are busy.
		if others := slices.DeleteFunc(slices.Clone(all), hasFailed); len(others) > 0 {
			all = others
		}
		slices.SortStableFunc(all, func(a, b Runner) int { return rank(a) - rank(b) })
		for _, n := range all {
			if _, busy := d.orders.LoadOrStore(n.Name, own); !busy {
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

// fit lists the nodes that can do a remote task.
func (d *Dispatcher) fit(order *proto.RemoteTask) []Runner {
	needsWorker := order.GetKind() == proto.RemoteTask_KIND_SCORE_CANDIDATE
	return slices.DeleteFunc(d.Runners(), func(n Runner) bool { return needsWorker && !n.Worker })
}

// runAll runs tasks of one kind in parallel, on as many nodes as there are. It ends at the first task that fails.
func (d *Dispatcher) runAll(ctx context.Context, orders []*proto.RemoteTask, timeout time.Duration) error {
	all, ctx := errgroup.WithContext(ctx)
	for i, order := range orders {
		if i == 0 {
			all.SetLimit(max(1, len(d.fit(order))))
		}
		all.Go(func() error { return d.run(ctx, order, timeout) })
	}
	return all.Wait()
}

// run is runOn with the node that has done the last remote task as the favorite, because it has the current model open.
func (d *Dispatcher) run(ctx context.Context, order *proto.RemoteTask, timeout time.Duration) error {
	d.ended.Lock()
	last := d.last
	d.ended.Unlock()
	node, took, err := d.runOn(ctx, order, last, timeout)
	if err == nil {
		d.ended.Lock()
		d.last, d.took = node, took
		d.ended.Unlock()
	}
	return err
}

// runOn orders a node to do a remote task, and another one whenever it fails or is late. It returns the one that has done it.
func (d *Dispatcher) runOn(ctx context.Context, order *proto.RemoteTask, favorite string, timeout time.Duration) (node string, took time.Duration, err error) {
	var asked []Runner
	working := map[Runner]time.Time{} // since when
	defer func() {
		for n := range working {
			d.orders.Delete(n.Name)
		}
	}()
	for ; len(asked) < taskTries && ctx.Err() == nil; timeout *= 2 {
		n := d.runner(ctx, order, favorite, asked, len(working) == 0)
		if n.Name == "" && len(working) == 0 {
			break
		}
		if asked = append(asked, n); n.Name != "" {
			working[n] = time.Now()
			if d.Ordered != nil {
				d.Ordered()
			}
		}
		late := time.Now().Add(timeout)
		d.await(ctx, func() bool {
			for n, since := range working {
				ended, failure := d.outcome(n)
				if failure != nil {
					err = fmt.Errorf("%s: %w", n.Name, failure)
					delete(working, n)
					d.orders.Delete(n.Name)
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
			d.Log.Warn("a remote task is late and goes to another node as well", "checkpoint", order.GetCheckpoint(), "after", timeout)
		}
	}
	return "", 0, cmp.Or(ctx.Err(), err, errNoRunner)
}

// outcome says what has become of a node's remote task.
func (d *Dispatcher) outcome(n Runner) (ended bool, failure error) {
	all := d.Runners()
	switch at := slices.IndexFunc(all, func(r Runner) bool { return r.Name == n.Name && r.Incarnation == n.Incarnation }); {
	case at < 0:
		return true, errors.New("it was lost meanwhile")
	case all[at].Done != d.Of(n.Name).GetId():
		return false, nil
	case all[at].Error != "":
		return true, errors.New(all[at].Error)
	}
	return true, nil
}

// Reported says that a node has ended a remote task. The search of a budget has dozens in a row, and would else wait after each.
func (d *Dispatcher) Reported() {
	if news := d.news.Swap(nil); news != nil {
		close(*news)
	}
}

// nextReport returns a channel that the next call of Reported closes.
func (d *Dispatcher) nextReport() <-chan struct{} {
	for {
		if news := d.news.Load(); news != nil {
			return *news
		}
		d.news.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// await returns when a condition holds, or when ctx ends. It also looks regularly, because nodes come and go, and time passes.
func (d *Dispatcher) await(ctx context.Context, holds func() bool) {
	for news := d.nextReport(); !holds(); news = d.nextReport() {
		select {
		case <-ctx.Done():
			return
		case <-news:
		case <-time.After(tick / 4):
		}
	}
}
