package budget

import (
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/trained"
)

// sampledAbove is frontier.SampledRows, except in tests.
var sampledAbove uint64 = frontier.SampledRows

// newCandidates returns those of the checkpoint at a location, without their store. root is as in Options.
func newCandidates(location, root string) *candidates {
	c := candidatesOf(nil)
	c.open = func(ctx context.Context) (measured, final *full, err error) {
		err = c.eachModel(ctx, location, root, func(at string, isFinal bool, sample *sampler) (err error) {
			m := &measured
			if isFinal {
				m = &final
			}
			if sample != nil {
				*m, err = sample.open(ctx)
			} else {
				*m, err = openFull(ctx, at, root)
			}
			return err
		})
		if err != nil {
			return nil, nil, errors.Join(err, measured.close(), final.close())
		}
		return measured, final, nil
	}
	return c
}

// eachModel calls do with the location of a checkpoint's model as it was measured, and after its final stage if it has had one.
// The two calls may overlap. sample is nil if the model is to be opened with all its rows: a small one, or one whose values the servers have not counted.
func (c *candidates) eachModel(ctx context.Context, location, root string, do func(at string, final bool, sample *sampler) error) error {
	m, location, err := trained.NewestCheckpoint(ctx, location)
	if err != nil {
		return err
	}
	before, err := trained.MeasuredCheckpoint(ctx, location, m)
	if err != nil {
		return err
	}
	trained, err := job.FromJSON(m.Spec)
	if err != nil {
		return err
	}
	c.from = trained.Spec.From
	with := func(at string, final bool) error {
		if m.Rows() <= sampledAbove || !trained.Spec.Budget.Any() {
			return do(at, final, nil)
		}
		s, err := newSampler(ctx, at, root, c.store, final)
		if err != nil {
			return err
		}
		return errors.Join(do(at, final, s), s.close())
	}
	if before == "" {
		return with(location, false)
	}
	if m.Rows() <= sampledAbove {
		return together(func() error { return with(before, false) }, func() error { return with(location, true) })
	}
	if err := with(before, false); err != nil { // a pass over a large model takes all cores, and much memory
		return err
	}
	return with(location, true)
}

// pass does a task that is part of a pass, for the checkpoint in a bucket at a location.
func (c *candidates) pass(ctx context.Context, t frontier.Task, location, root string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
	if t.Range < 0 || t.Range >= len(from.Files) {
		return fmt.Errorf("the checkpoint has no range number %d", t.Range)
	}
	if t.Pass != frontier.Encode {
		return c.eachModel(ctx, location, root, func(_ string, _ bool, s *sampler) error {
			if s == nil || t.Pass == frontier.Keys {
				return nil
			}
			return s.pass(ctx).add(ctx, t.Range, len(from.Files)) // the measured model may have more ranges
		})
	}
	predicted := t.Candidate
	predicted.Encoded = false
	orders, err := kept(ctx, c.store, predicted, ordersFile, func() ([]order, error) { return nil, errNoOrders })
	if errors.Is(err, errNoOrders) {
		return nil // the worker that scores the candidate makes them again, and then encodes all ranges
	} else if err != nil {
		return err
	}
	head, err := artifact.FromCheckpoint(b, from).Head(ctx)
	if err != nil {
		return err
	}
	about, err := trained.AboutCheckpoint(from, head)
	if err != nil {
		return err
	}
	return encoding(ctx, c.store, t.Candidate, checkpointRanges{location, from, about}, orders).add(ctx, t.Range, len(from.Files))
}

var errNoOrders = errors.New("the orders of the candidate are missing")
