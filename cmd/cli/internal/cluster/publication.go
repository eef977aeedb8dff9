package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
)

// A job with a model store has ended when the store has taken or refused its model, whichever command waits for it.

const (
	// publishPatience is how long attempts to publish may fail before a command gives up. It leaves time for
	// coordinators to be replaced by those that a launch has just corrected.
	publishPatience = 2 * time.Minute
	// publishersMax is how many coordinators in a row may begin to publish without an end.
	publishersMax = 5
)

// AwaitPublication returns the location of the model of a job that is done, or why it is not published. It keeps the job's status
// up to date.
func AwaitPublication(ctx context.Context, a *app.App, c control.API, done *proto.JobStatus, w *publishWatch) (model string, err error) {
	for {
		s, err := c.Status(control.UnderWay(ctx), control.NameOf(done))
		if err != nil {
			return "", err
		}
		if w.created != 0 && s.GetCreatedUnixNano() != w.created {
			return "", errors.New("another job has taken its name meanwhile: fathom store list shows what the store has")
		}
		done.Publication = s.GetPublication()
		if why := s.GetPublication().GetError(); why != "" && why != w.trouble {
			a.Warnf("%s: publishing has failed, and is tried again: %s", done.GetJob(), why)
		}
		if model, err = w.look(s.GetPublication(), time.Now()); model != "" || err != nil {
			return model, err
		}
		if !ctxtime.Sleep(ctx, FollowPause) {
			return "", ctx.Err()
		}
	}
}

// Unpublished is the error of a job whose model is not in its store. It says how to overrule the gate, or else how to go on.
func Unpublished(job string, err error, overrule, goOn string) error {
	if app.ExitCode(err) == app.ExitGate {
		return fmt.Errorf("%w\nThe model of job %s is not published, and the cluster keeps it. To publish it anyway, %s", err, job, overrule)
	}
	return fmt.Errorf("job %s is trained, but its model is not published: %w\nThe cluster keeps the model: %s", job, err, goOn)
}

// publishWatch decides when to stop waiting for a model. An export may take as long as it needs.
type publishWatch struct {
	models string
	Force  bool
	// created is when the job was submitted, or 0 if its cluster has no other and may submit it again.
	created int64
	timeout time.Duration
	outage  time.Duration // how long the store may be away
	since   time.Time     // when all was last well
	trouble string
	terms   map[uint64]bool
}

// NewPublishWatch begins to wait for a model in the store at the URL models.
func NewPublishWatch(models string, timeout, outage time.Duration) *publishWatch {
	return &publishWatch{models: models, timeout: timeout, outage: outage, since: time.Now(), terms: map[uint64]bool{}}
}

// look returns the location of the model once it is published, or why that is not to be expected.
func (w *publishWatch) look(p *proto.Publication, now time.Time) (model string, err error) {
	held := len(p.GetHeldBack()) > 0
	if p.GetModels() != w.models || held && w.Force { // the coordinators of an earlier launch still lead
		if now.Sub(w.since) > w.timeout {
			return "", app.WithExitCode(fmt.Errorf("after %s, no coordinator has been restarted with --publish; fathom status shows their pods", w.timeout), app.ExitTempFail)
		}
		return "", nil
	}
	if held {
		return "", app.GateFailure(p.GetHeldBack())
	}
	if p.GetModel() != "" {
		return p.GetModel(), nil
	}
	w.terms[p.GetTerm()] = true
	if len(w.terms) > publishersMax {
		return "", errors.New("one coordinator after the other has ended while it published; fathom events shows whether they ran out of memory or disk")
	}
	if w.trouble == "" {
		w.since = now
	}
	patience := min(w.timeout, publishPatience)
	if p.GetOutage() {
		patience = w.outage
	}
	if w.trouble = p.GetError(); w.trouble != "" && now.Sub(w.since) >= patience {
		return "", errors.New(w.trouble)
	}
	return "", nil
}
