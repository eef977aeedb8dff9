package control

import (
	"context"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/proto"
)

// taskRunner runs the remote task that is ordered, one at a time.
type taskRunner struct {
	run func(context.Context, *proto.RemoteTask) error // nil: the node runs none

	// Used by one goroutine at a time, the receiver of the current stream.
	id     string
	cancel context.CancelFunc
	done   chan struct{} // of the newest remote task; nil: there was none

	mu    sync.Mutex
	ended *proto.RemoteTaskReport
}

// RunRemoteTasks offers the node to the coordinator for exports and the publishing gate. Call it before Run.
func (s *Session) RunRemoteTasks(run func(context.Context, *proto.RemoteTask) error) {
	s.tasks.run = run
}

// follow begins the ordered remote task, which may be nil, unless it has been begun. The one before is given up.
func (e *taskRunner) follow(ctx context.Context, o *proto.RemoteTask, poke func()) {
	if e.run == nil || o.GetId() == e.id {
		return
	}
	if e.cancel != nil {
		e.cancel()
	}
	if e.id = o.GetId(); e.id == "" {
		return
	}
	ctx, e.cancel = context.WithCancel(ctx)
	before, done := e.done, make(chan struct{})
	e.done = done
	go func() {
		defer close(done)
		if before != nil {
			<-before
		}
		r := &proto.RemoteTaskReport{Id: o.GetId()}
		if err := e.run(ctx, o); err != nil {
			r.Error = strings.ToValidUTF8(err.Error(), "?") // else the report cannot be encoded
		}
		if ctx.Err() != nil {
			return
		}
		e.mu.Lock()
		e.ended = r
		e.mu.Unlock()
		poke()
	}()
}

// stop gives the remote task up, and waits for its end.
func (e *taskRunner) stop() {
	if e.done != nil {
		e.cancel()
		<-e.done
	}
}

// report is NodeReport.remote_task.
func (e *taskRunner) report() *proto.RemoteTaskReport {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.run != nil && e.ended == nil {
		return &proto.RemoteTaskReport{}
	}
	return e.ended
}
