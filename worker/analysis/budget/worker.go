package budget

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Worker scores the candidates that a coordinator proposes. It keeps the model and its records in memory from one to the next.
type Worker struct {
	mu       sync.Mutex
	open     *candidates
	location string
	idle     *time.Timer
	// busy is how long it has worked on the open model.
	busy time.Duration
}

// A Worker frees its memory when it has been idle for as long as it has worked, within these bounds. It may have to wait for the
// candidates of other workers, and would then prepare everything again.
const idleMin, idleMax = 10 * time.Second, 2 * time.Minute

// Score adds the files of an errand's frontier.Task to its checkpoint. root is as in Options.
func (w *Worker) Score(ctx context.Context, e *proto.Errand, root string) error {
	var one frontier.Task
	if err := json.Unmarshal(e.GetCandidate(), &one); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.idle != nil {
		w.idle.Stop()
	}
	began := time.Now()
	defer func() {
		w.busy += time.Since(began)
		w.idle = time.AfterFunc(min(max(w.busy, idleMin), idleMax), w.Free)
	}()
	return artifact.WithCheckpoint(ctx, e.GetCheckpoint(), func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		ctx := dataset.Snapshot(from.Snapshot).Pin(ctx)
		if w.open == nil || w.location != location || w.open.store.Hash != from.StateHash {
			w.free()
			w.open, w.location = newCandidates(location, root), location
		}
		w.open.store = frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: from.StateHash}
		if one.Pass != "" {
			return w.open.pass(ctx, one, location, root, b, from)
		}
		if point, err := w.open.store.Get(ctx, one.Candidate, frontier.PointFile); point != nil || err != nil {
			return err // it was expected, and has been scored before
		}
		return w.open.score(ctx, []frontier.Candidate{one.Candidate})
	})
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
