package intake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
)

const (
	// waitingMax bounds the events that are not in the folder yet. A quarter of it makes a file before its time.
	waitingMax = 400_000
	// writeTimeout is the most that one file may take, and failurePause is the time before the next attempt.
	writeTimeout, failurePause = 20 * time.Second, time.Second
	// After filesAtOnce files in quick succession, a server writes at most filesPerSecond. Every file costs all readers of the
	// folder time, and a follower's update takes a limited number of them.
	filesAtOnce, filesPerSecond = 1000, 10
)

// ErrNotDurable is the error of a client who has waited for its events to be written.
var ErrNotDurable = errors.New("the events count in this server's lists, but are not in their folder yet: send them again")

// batch is the events of one attempt to write a file.
type batch[T any] struct {
	events []T
	weight int
	done   chan struct{}
	err    error
}

func (b *batch[T]) wait(ctx context.Context) error {
	select {
	case <-b.done:
		if b.err == nil {
			return nil
		}
	case <-ctx.Done():
	}
	return ErrNotDurable // the log has the cause, which may name private places
}

// writer puts events into the folder. Those that arrive while it writes a file go into the next one together (group commit), and
// so do those that it has failed to write.
type writer[T any] struct {
	*setting
	// store writes a file, whose name has the given time. files limits how often.
	store func(context.Context, []T, time.Time) error
	files *rate.Limiter
	// soon asks for the next file before its time.
	soon chan struct{}
	// named is the time in the name of the last file. Only run uses it.
	named time.Time

	mu      sync.Mutex
	next    *batch[T]
	waiting int
}

// newWriter tries whether it may write.
func newWriter[T any](ctx context.Context, in *setting, perSecond rate.Limit, store func(context.Context, []T, time.Time) error) (*writer[T], error) {
	w := &writer[T]{setting: in, store: store, files: rate.NewLimiter(perSecond, filesAtOnce), soon: make(chan struct{}, 1), next: &batch[T]{done: make(chan struct{})}}
	return w, w.create(ctx, ".fathom-events", func(io.Writer) error { return nil })
}

func (s *setting) storeEvents(ctx context.Context, events []eventlog.SentEvent, written time.Time) error {
	name := job.ServedFile{Written: written, ID: s.id}.Name(s.data.Format)
	return s.create(ctx, name, func(to io.Writer) error { return s.format.Write(to, events) })
}

func (s *setting) create(ctx context.Context, name string, write func(io.Writer) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	b, err := checkpoint.Open(ctx, s.Folder)
	if err != nil {
		return err
	}
	return b.Create(ctx, name, write)
}

// add returns the batch of the events, or nil if too many wait. Together they count as weight events.
func (w *writer[T]) add(events []T, weight int, urgent bool) *batch[T] {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting+weight > waitingMax {
		return nil
	}
	w.next.events = append(w.next.events, events...)
	w.next.weight += weight
	w.waiting += weight
	w.metrics.waiting.Set(float64(w.waiting))
	if urgent || w.waiting > waitingMax/4 {
		parallel.Wake(w.soon)
	}
	return w.next
}

func (w *writer[T]) run(ctx context.Context) error {
	h := health{setting: w.setting, part: "write", consequence: "events cannot be written to their folder, so a crash would lose them"}
	h.note(nil)
	tick := time.Tick(w.Flush)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick:
		case <-w.soon:
		}
		ctxtime.Sleep(ctx, w.files.Reserve().Delay())
		err := w.flush(ctx)
		h.note(err)
		if err != nil {
			ctxtime.Sleep(ctx, failurePause)
		}
	}
	if err := w.flush(ctx); err != nil {
		return fmt.Errorf("%d events are lost, because they could not be written to their folder: %w", w.waiting, err)
	}
	return nil
}

func (w *writer[T]) flush(ctx context.Context) error {
	w.mu.Lock()
	b := w.next
	w.next = &batch[T]{done: make(chan struct{})}
	w.mu.Unlock()
	defer close(b.done)
	if len(b.events) == 0 {
		return nil
	}
	// Names have whole milliseconds, and a file with the name of an earlier one would replace it.
	w.named = time.UnixMilli(max(time.Now().UnixMilli(), w.named.UnixMilli()+1))
	b.err = w.store(ctx, b.events, w.named)
	w.mu.Lock()
	defer w.mu.Unlock()
	if b.err != nil {
		w.next.events = append(b.events, w.next.events...)
		w.next.weight += b.weight
		return b.err
	}
	w.waiting -= b.weight
	w.metrics.waiting.Set(float64(w.waiting))
	w.metrics.count("written", len(b.events))
	return nil
}
