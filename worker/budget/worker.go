package budget

import (
	"context"
	"encoding/json"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/trained"
)

// Worker scores the candidates that a coordinator proposes. It keeps the model and its records in memory from one to the next.
type Worker struct {
	mu       sync.Mutex
	open     *candidates
	location string
	// timers stop the crew and free the memory, unless another remote task comes first.
	timers []*time.Timer
	// busy is how long it has worked on the open model.
	busy time.Duration
}

// A Worker frees its memory when it has been idle for as long as it has worked, within these bounds. It may have to wait for the
// candidates of other workers, and would then prepare everything again.
const idleMin, idleMax = 10 * time.Second, 2 * time.Minute

// taskGap is how long the candidates that were begun beside a remote task go on without another one. The search may have ended.
const taskGap = time.Second

// Score adds the files of a remote task's frontier.Task to its checkpoint. root is as in Options.
func (w *Worker) Score(ctx context.Context, e *proto.RemoteTask, root string) error {
	var order frontier.Order
	if err := json.Unmarshal(e.GetCandidate(), &order); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.timers {
		t.Stop()
	}
	began := time.Now()
	defer func() {
		w.busy += time.Since(began)
		w.timers = []*time.Timer{time.AfterFunc(taskGap, w.stop), time.AfterFunc(min(max(w.busy, idleMin), idleMax), w.Free)}
	}()
	return trained.WithCheckpoint(ctx, e.GetCheckpoint(), func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		ctx := discovery.Snapshot(from.Snapshot).Pin(ctx)
		if err := w.turnTo(ctx, location, root, from.StateHash); err != nil {
			return err
		}
		if order.Pass != "" {
			w.open.crew.stop()
			defer parallel.SetThreads(parallel.AllThreads()) // opening a model changes them
			return w.open.pass(ctx, order.Task, location, root, b, from)
		}
		// The more workers there are, the sooner another one takes the candidates that this one could begin.
		cores := runtime.GOMAXPROCS(0) / max(1, order.Workers)
		return w.open.crew.do(ctx, work{[]frontier.Candidate{order.Candidate}, order.Needed, order.Likely, cores})
	})
}

// turnTo makes the checkpoint at a location the open one. Its bucket stays open, because candidates outlast their remote task.
func (w *Worker) turnTo(ctx context.Context, location, root, hash string) error {
	if w.open != nil && w.location == location && w.open.store.Hash == hash {
		return nil
	}
	w.free()
	b, err := checkpoint.Open(context.WithoutCancel(ctx), location)
	if err != nil {
		return err
	}
	w.open, w.location = newCandidates(location, root), location
	w.open.store = frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: hash}
	open := w.open.open
	w.open.open = func(ctx context.Context) (measured, final *full, err error) {
		defer parallel.SetThreads(parallel.AllThreads()) // opening a model changes them
		return open(ctx)
	}
	return nil
}

// stop gives up the candidates that are under way.
func (w *Worker) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open != nil {
		w.open.crew.stop()
	}
}

// Free releases the model of the last search, before other work needs the memory.
func (w *Worker) Free() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.free()
}

func (w *Worker) free() {
	if w.open == nil {
		return
	}
	if err := w.open.close(); err != nil {
		slog.Warn("the model of a search could not be closed", "checkpoint", w.location, "error", err)
	}
	w.open, w.busy = nil, 0
}
