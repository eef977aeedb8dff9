package launch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	// resultPatience is how long the coordinators may take to tell the result when the
	// workers have ended.
	resultPatience = 2 * time.Minute
	// submitPatience is how long the coordinator that was elected may take to submit
	// the job, or to find that its store does not answer.
	submitPatience = 3 * time.Minute
	// askAgain is after what time coordinators are asked again that did not answer for
	// as long as a call looks for them.
	askAgain = time.Second
)

// Follow calls watch with the coordinators of a launched job, once they know it. While
// none leads, it tells waits why, once, and asks again. It ends with watch, and also
// when there is nobody left to train the job: the coordinator would wait for others.
func (c *Cluster) Follow(ctx context.Context, j *job.Job, timeout time.Duration, dial Dialer, waits func(why error), watch func(context.Context, control.API) error) error {
	name, patience := j.Metadata.Name, min(timeout, resultPatience)
	there, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := c.WaitDone(there, name, func(State) {}); err != nil {
			cancel(err)
			return
		}
		if ctxtime.Sleep(there, patience) {
			cancel(&Failure{Text: fmt.Sprintf("the workers of job %s have ended, and no coordinator has reported a result for %s: see fathom status; if the job still trains, launch it again to get new workers", name, patience)})
		}
	}()
	err := c.attend(there, name, dial, waits, func(control control.API) error {
		if err := submitted(there, control, j, waits); err != nil {
			return err
		}
		return watch(there, control)
	})
	if err != nil && ctx.Err() == nil && there.Err() != nil {
		return context.Cause(there)
	}
	return err
}

// Attend calls do with the coordinators of a launched job, and again whenever they stop answering. It ends
// with do, and when the job is deleted.
func (c *Cluster) Attend(ctx context.Context, job string, dial Dialer, waits func(why error), do func(context.Context, control.API) error) error {
	return c.whileThere(ctx, job, func(there context.Context) error {
		return c.attend(there, job, dial, waits, func(control control.API) error { return do(there, control) })
	})
}

// whileThere calls do with a context that ends when the job is deleted.
func (c *Cluster) whileThere(ctx context.Context, job string, do func(context.Context) error) error {
	there, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(c.WaitDeleted(there, job)) }()
	err := do(there)
	if cause := context.Cause(there); err != nil && errors.Is(cause, ErrDeleted) {
		return cause
	}
	return err
}

// attend calls do again while no coordinator answers, and tells waits why, once.
func (c *Cluster) attend(ctx context.Context, job string, dial Dialer, waits func(why error), do func(control.API) error) error {
	said := false
	for {
		err := c.Reach(ctx, job, dial, do)
		if err == nil || ctx.Err() != nil || !passing(err) {
			return err
		}
		if !said {
			waits(err)
			said = true
		}
		ctxtime.Sleep(ctx, askAgain)
	}
}

// passing reports whether a launched job's coordinators may answer later.
func passing(err error) bool {
	return status.Code(err) == codes.Unavailable || errors.Is(err, ErrUnreachable) || errors.Is(err, ErrNoCoordinator)
}

// submitted waits until the coordinator knows the job, which must be this one. It tells waits of an outage that delays it.
func submitted(ctx context.Context, c control.API, j *job.Job, waits func(why error)) error {
	began, patience, told := time.Now(), submitPatience, false
	tick := time.Tick(time.Second)
	for {
		s, err := c.Status(ctx, j.Metadata.Name)
		switch {
		case err == nil && s.GetSpecDigest() != j.Digest():
			// It was deleted, its volumes stayed, and so it goes on as the job it was.
			if stored, err := job.FromJSON(s.GetSpec()); err == nil { // else sameJob says why not
				j = j.AsSubmitted(stored)
			}
			return sameJob(s.GetSpec(), j)
		case status.Code(err) == codes.FailedPrecondition:
			if !told {
				waits(err)
			}
			patience, told = j.Spec.Cluster.OutageLimit(), true
		case status.Code(err) != codes.NotFound:
			return err
		}
		if time.Since(began) > patience {
			return err
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return err
		}
	}
}
