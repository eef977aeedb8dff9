package coordinator

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// dirCheckTimeout bounds the test whether checkpoints can be written.
const dirCheckTimeout = 20 * time.Second

// dirCheck is the state of the test whether checkpoints can be written to the job's spec.checkpoint.dir. It
// ends before the training begins: a wrong key or bucket is told then, not by the lack
// of checkpoints when they are needed.
type dirCheck int

const (
	dirUnchecked dirCheck = iota
	dirChecking
	dirChecked
)

// checkDir begins the test. What it finds is told (see failure) and ends no job:
// the folder may come back, and every checkpoint that is due tries it again. A job whose model is to be kept waits for
// the folder. Before it has trained, it can do so without holding up the queue.
func (c *checkpoints) checkDir(ctx context.Context, now time.Time) {
	l, r := c.leader, c.run
	if c.dirCheck != dirUnchecked || r.phase() != proto.Phase_PHASE_STARTING || now.Before(c.retryAt) {
		return
	}
	if !r.submitted.Keep {
		c.failure = ""
	}
	dir := r.job.Spec.Checkpoint.Dir
	if !c.automatic() && !strings.Contains(dir, "://") {
		c.dirCheck = dirChecked
		return
	}
	c.dirCheck = dirChecking
	l.side.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, dirCheckTimeout)
		defer cancel()
		err := checkpoint.With(ctx, dir, func(b checkpoint.Bucket) error { return checkpoint.Try(ctx, b) })
		l.mu.Lock()
		defer l.mu.Unlock()
		c.dirCheck = dirChecked
		c.failure = ""
		if err != nil {
			c.failure = err.Error()
			l.log.Error("checkpoints cannot be written: a trial checkpoint failed", "job", r.name, "error", err)
		}
		if err != nil && r.submitted.Keep {
			c.dirCheck = dirUnchecked
			c.retryAt = time.Now().Add(retryPause)
		}
		l.poke()
	})
}

// awaitsDir reports whether the job does not begin because its checkpoints cannot be written.
func (c *checkpoints) awaitsDir() bool {
	return c.run.phase() == proto.Phase_PHASE_STARTING && c.dirCheck != dirChecked && c.failure != ""
}

// automatic reports whether the job makes checkpoints without being asked.
func (c *checkpoints) automatic() bool {
	spec := &c.run.job.Spec
	return spec.Checkpoint.Dir != "" && (spec.Checkpoint.EverySteps > 0 || spec.Checkpoint.EveryMinutes > 0 ||
		spec.Checkpoint.AtEnd || c.run.submitted.Keep || spec.Train.RestoreBest || len(c.run.job.FinalSplits()) > 0 || spec.Search != nil && spec.Search.KeepSupernet)
}

// wait says which checkpoint the job cannot go on without, and why it is not there yet; "" when it waits for none.
func (c *checkpoints) wait() string {
	r := c.run
	step := c.wanted
	if a := c.attempt; step == 0 && a != nil && !a.reached.IsZero() && r.phase() != proto.Phase_PHASE_TRAINING {
		step = a.step
	}
	if step == 0 || c.failure == "" {
		return ""
	}
	return fmt.Sprintf("waits for the checkpoint of step %d, which is tried again every %s: %s", step, retryPause, c.failure)
}
