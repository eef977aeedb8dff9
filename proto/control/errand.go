package control

import (
	"context"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/proto"
)

// errands runs the errand that is ordered, one at a time.
type errands struct {
	run func(context.Context, *proto.Errand) error // nil: the node runs none

	// Used by one goroutine at a time, the receiver of the current stream.
	id     string
	cancel context.CancelFunc
	done   chan struct{} // of the newest errand; nil: there was none

	mu    sync.Mutex
	ended *proto.ErrandReport
}

// RunErrands offers the node to the coordinator for exports and the publishing gate. Call it before Run.
func (s *Session) RunErrands(run func(context.Context, *proto.Errand) error) { s.errands.run = run }

// follow begins the ordered errand, which may be nil, unless it has been begun. The one before is given up.
func (e *errands) follow(ctx context.Context, o *proto.Errand, poke func()) {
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
		r := &proto.ErrandReport{Id: o.GetId()}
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

// stop gives the errand up, and waits for its end.
func (e *errands) stop() {
	if e.done != nil {
		e.cancel()
		<-e.done
	}
}

// report is NodeReport.errand.
func (e *errands) report() *proto.ErrandReport {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.run != nil && e.ended == nil {
		return &proto.ErrandReport{}
	}
	return e.ended
}
