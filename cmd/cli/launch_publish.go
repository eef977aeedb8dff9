package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/deploy/launch"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
)

const (
	// publishPatience is how long attempts to publish may fail before launch gives up. It leaves time for
	// coordinators to be replaced by those that a launch has just corrected.
	publishPatience = 2 * time.Minute
	// publishersMax is how many coordinators in a row may begin to publish without an end.
	publishersMax = 5
)

// handOver waits until the model of a finished job is published, prints its result, and then removes the cluster if --rm asks for it.
func (a *app) handOver(ctx context.Context, c *launch.Cluster, done *proto.JobStatus, outage time.Duration, f *launchFlags) error {
	name := done.GetJob()
	if f.Launch.Publish == "" {
		err := a.printDone(outputText, done)
		fmt.Fprintf(a.err, "\nThe model is on the servers of the cluster. To get it, launch again with --publish URL, or run:\n  fathom export --on kubernetes -n %s --cluster %s --out DIR\n",
			text.Shell(c.Namespace()), name)
		return err
	}
	w := publishWatch{models: f.Launch.Publish, force: f.Launch.ForcePublish, timeout: f.timeout, outage: outage, since: time.Now(), terms: map[uint64]bool{}}
	fmt.Fprintf(a.err, "\n%s: waits for the model to be published\n", name)
	var model string
	err := c.Attend(ctx, name, a.dial, func(why error) {
		fmt.Fprintf(a.err, "%s: no coordinator answers: %s\n", name, errorText(why))
	}, func(ctx context.Context, control client.API) error {
		for {
			s, err := control.Status(ctx, name)
			if err != nil {
				return err
			}
			done.Publication = s.GetPublication()
			if why := s.GetPublication().GetError(); why != "" && why != w.trouble {
				fmt.Fprintf(a.err, "%s: publishing has failed, and is tried again: %s\n", name, text.Line(why))
			}
			if model, err = w.look(s.GetPublication(), time.Now()); model != "" || err != nil {
				return err
			}
			if err := pause(ctx, followPause); err != nil {
				return err
			}
		}
	})
	if err := a.printDone(outputText, done); err != nil {
		return err
	}
	if exitCode(err) == exitGate {
		return fmt.Errorf("%w\nThe model of job %s is not published, and the cluster keeps it. To publish it anyway, launch again with --force-publish", err, name)
	}
	if err != nil {
		return fmt.Errorf("job %s is trained, but its model is not published: %w\nThe cluster keeps the model: launch again once the cause is gone", name, err)
	}
	fmt.Fprintf(a.out, "published %s\n", text.Line(model))
	if !f.remove {
		return nil
	}
	if err := a.deleteJob(ctx, c, name, true, true); err != nil {
		return fmt.Errorf("the model is published, but the cluster is not removed: %w", err)
	}
	return nil
}

// tellLater says where the model will be, to somebody who does not wait for it.
func (a *app) tellLater(f *launchFlags) {
	switch {
	case f.Launch.Follow:
		fmt.Fprintln(a.err, "fathom follow --on kubernetes shows what is trained on, or why nothing is")
	case f.Launch.Publish != "":
		fmt.Fprintf(a.err, "the cluster will publish the model to %s; fathom status --on kubernetes shows when it has\n", text.Line(f.Launch.Publish))
	default:
		fmt.Fprintln(a.err, "the model will stay on the servers: fathom export --on kubernetes fetches it, and so does another launch with --publish URL")
	}
}

// publishWatch decides when to stop waiting for a model. An export may take as long as it needs.
type publishWatch struct {
	models  string
	force   bool
	timeout time.Duration
	outage  time.Duration // how long the store may be away
	since   time.Time     // when all was last well
	trouble string
	terms   map[uint64]bool
}

// look returns the location of the model once it is published, or why that is not to be expected.
func (w *publishWatch) look(p *proto.Publication, now time.Time) (model string, err error) {
	held := len(p.GetHeldBack()) > 0
	if p.GetModels() != w.models || held && w.force { // the coordinators of an earlier launch still lead
		if now.Sub(w.since) > w.timeout {
			return "", codedError{fmt.Errorf("after %s, no coordinator has been restarted with --publish; fathom status shows their pods", w.timeout), exitTempFail}
		}
		return "", nil
	}
	if held {
		return "", gateFailure(p.GetHeldBack())
	}
	if p.GetModel() != "" {
		return p.GetModel(), nil
	}
	if w.terms[p.GetTerm()] = true; len(w.terms) > publishersMax {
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
