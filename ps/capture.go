package ps

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/replica"
)

// capturer writes the checkpoints that one replica is ordered to write. The
// order names its step before the shards reach it: the state machine takes a view
// when it is there, and steps go on while the view is written.
type capturer struct {
	hosted  *hostedGroup
	group   *replica.Group
	id      string // of the order obeyed; empty: none
	cancel  context.CancelFunc
	writing sync.WaitGroup
}

// follow obeys the newest order. A withdrawn one is given up, whatever it has
// come to: nobody will name its file in a manifest.
func (c *capturer) follow(ctx context.Context, o *proto.CheckpointOrder) {
	if o.GetId() == c.id {
		return
	}
	c.stop()
	c.id = o.GetId()
	c.hosted.setCheckpoint(nil)
	if c.id == "" {
		return
	}
	ctx, c.cancel = context.WithCancel(ctx)
	c.writing.Go(func() {
		report := c.capture(ctx, o)
		if ctx.Err() == nil {
			c.hosted.setCheckpoint(report)
		}
	})
}

func (c *capturer) stop() {
	if c.cancel != nil {
		c.cancel()
		c.writing.Wait()
		c.cancel = nil
	}
}

// capture waits for the step and writes the shard; the report is what came of it.
func (c *capturer) capture(ctx context.Context, o *proto.CheckpointOrder) *proto.CheckpointReport {
	r := &proto.CheckpointReport{Id: o.GetId()}
	var views <-chan *fsm.View
	var withdraw func()
	if !c.group.Inspect(func(s *fsm.State) { views, withdraw = s.ViewAt(o.GetStep()) }) {
		return r
	}
	var view *fsm.View
	select {
	case view = <-views:
	case <-ctx.Done():
		withdraw()
		if view = <-views; view != nil {
			view.Release()
		}
		return r
	}
	if view == nil {
		r.Missed = true
		return r
	}
	defer view.Release()
	view.SpillTo(replica.SpillDir(c.hosted.server.cfg.DataDir))
	var err error
	switch r.File, err = c.hosted.writeShard(ctx, o, view); {
	case errors.Is(err, fsm.ErrOpenLanes):
		r.Missed = true
	case err != nil:
		if ctx.Err() == nil {
			c.hosted.server.cfg.Logger.Error("checkpoint not written", "group", c.hosted.name, "step", o.GetStep(), "error", err)
		}
		r.Error = err.Error()
	}
	return r
}

// writeShard writes the view to a file of its own: no other attempt, and no other
// replica in this one, uses the name.
func (h *hostedGroup) writeShard(ctx context.Context, o *proto.CheckpointOrder, view *fsm.View) (_ *proto.CheckpointFile, err error) {
	ctx = bucket.Confine(ctx, h.ordered().GetFence())
	b, err := checkpoint.Open(ctx, o.GetLocation())
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("shard-%05d-%s-%x.fck", h.ordered().GetShard(), o.GetId(), h.server.incarnation)
	sum := newChecksum()
	var written fsm.CheckpointFile
	write, since := view.WriteIncrement, view.Since()
	if since == "" || o.GetFull() {
		write, since = view.WriteCheckpoint, ""
	}
	err = checkpoint.CreateSized(ctx, b, name, view.Bytes(), func(w io.Writer) (err error) {
		written, err = write(&progress{ctx: ctx, to: io.MultiWriter(w, sum), hosted: h, id: o.GetId(), size: view.Bytes()})
		return err
	})
	if err != nil {
		return nil, err
	}
	return &proto.CheckpointFile{Name: name, Bytes: uint64(written.Bytes), Sha256: sum.sum(), Rows: written.Rows, Since: since, Parts: partsOf(written.Parts)}, nil
}

// progressEvery is after how many bytes a server knows anew how far a checkpoint is.
const progressEvery = 16 << 20

// progress counts what is written of a checkpoint, for the next report to the coordinator. It fails once ctx has ended.
type progress struct {
	ctx           context.Context
	to            io.Writer
	hosted        *hostedGroup
	id            string // of the order
	size          uint64 // about
	written, told uint64
}

func (p *progress) Write(b []byte) (int, error) {
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := p.to.Write(b)
	p.written += uint64(n)
	if p.written-p.told >= progressEvery {
		p.told = p.written
		p.hosted.mu.Lock()
		p.hosted.checkpoint = &proto.CheckpointReport{Id: p.id, Written: p.written, Size: p.size}
		p.hosted.mu.Unlock()
	}
	return n, err
}

// setCheckpoint makes known how far the ordered checkpoint is.
func (h *hostedGroup) setCheckpoint(r *proto.CheckpointReport) {
	h.mu.Lock()
	h.checkpoint = r
	h.mu.Unlock()
	if r != nil {
		h.server.session.Poke()
	}
}
